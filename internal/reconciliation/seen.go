package reconciliation

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/statements"
)

// Seen is the AccountReport.Version that a page showed for one provider and period.
type Seen struct {
	Provider string
	Period   statements.Period
	Version  string
}

// Version is a digest of the account's figures, missing days, differences and sign-offs.
func (a *AccountReport) Version() string {
	facts, _ := json.Marshal([]any{ // numbers and dates cannot fail
		a.Totals, a.Balances, a.MissingDays, a.MissingFundsDays, a.Open, a.Resolved, len(a.SignOffs),
	})
	return fmt.Sprintf("%x", sha256.Sum256(facts))
}

// check rejects a change whose page is outdated. The caller holds the import lock. A nil Seen rejects nothing.
func (s *Seen) check(ctx context.Context, b *Books) error {
	if s == nil {
		return nil
	}
	report := Report{Period: s.Period}
	if err := report.read(ctx, b, 0); err != nil || report.account(s.Provider, b.Account).Version() == s.Version {
		return err
	}
	return rejectf(i18n.Text{
		"the books of %s have changed since you opened the page, and this page shows them as they are now",
		"打开页面后，%s 的账目已有变化，本页显示的是最新数据",
	}, s.Period)
}
