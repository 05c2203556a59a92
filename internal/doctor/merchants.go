package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Accounts maps each merchant in the merchants file to its providers. The entry "" holds the shared providers, which
// environment variables configure.
type Accounts map[string][]psp.Provider

const accountsAtOnce = 8

// AskAccounts runs AskProviders for every entry of accounts. Each finding starts with its merchant's name, unless it
// is about the shared providers.
func AskAccounts(ctx context.Context, accounts Accounts) Report {
	names := slices.Sorted(maps.Keys(accounts))
	reports := make([]Report, len(names))
	var asking errgroup.Group
	asking.SetLimit(accountsAtOnce)
	for i, name := range names {
		asking.Go(func() error {
			reports[i] = AskProviders(ctx, accounts[name])
			return nil
		})
	}
	_ = asking.Wait()
	all := Report{Findings: []Finding{}}
	for i, report := range reports {
		for j, finding := range report.Findings {
			if names[i] != "" {
				report.Findings[j].What = "merchant " + names[i] + ": " + finding.What
			}
		}
		all = all.With(report)
	}
	return all
}

// CheckAccounts finds unresolved charges and refunds whose provider account is not configured.
func CheckAccounts(ctx context.Context, db guard.DB, accounts Accounts) (Report, error) {
	var open []struct {
		Merchant string `json:"merchant"`
		Account  string `json:"account"`
		Provider string `json:"provider"`
		Count    int64  `json:"count"`
	}
	if err := db.QueryRow(ctx, `SELECT payments.count_open_attempts()`).Scan(&open); err != nil {
		return Report{}, fmt.Errorf("count unresolved charges and refunds: %w", err)
	}
	report := Report{Checks: 1}
	for _, o := range open {
		if slices.ContainsFunc(accounts[o.Account], func(p psp.Provider) bool { return p.Name() == o.Provider }) {
			continue
		}
		source := "the merchants file"
		if o.Account == "" {
			source = "the environment"
		}
		report.Findings = append(report.Findings, AccountMissing.newFinding(
			"merchant %s: %d unresolved charges or refunds need a %s account that is missing from %s", o.Merchant, o.Count, o.Provider, source))
	}
	return report, nil
}
