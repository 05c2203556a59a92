package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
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

// CheckUnlisted names the merchants that have a valid API key but are missing from the merchants file, if that lists
// any. It finds none on the functions of a release before 0.10.0.
func CheckUnlisted(ctx context.Context, db guard.DB, accounts Accounts) ([]Finding, error) {
	listed := slices.DeleteFunc(slices.Collect(maps.Keys(accounts)), func(name string) bool { return name == "" })
	if len(listed) == 0 {
		return nil, nil
	}
	var names []string
	err := db.QueryRow(ctx, `SELECT payments.list_unlisted_merchants(p_listed => $1::text[])`, listed).Scan(&names)
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && refused.Code == "42883" { // undefined_function
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the unlisted merchants: %w", err)
	}
	if len(names) == 0 {
		return nil, nil
	}
	return []Finding{MerchantUnlisted.newFinding("valid API keys belong to merchants that the file does not list: %q",
		names)}, nil
}

// DescribeUnsigned returns the finding for a merchant whose webhook endpoint has no secret. The merchant "" stands for
// all unlisted merchants.
func DescribeUnsigned(merchant string) Finding {
	if merchant == "" {
		return WebhooksUnsigned.newFinding("--outbox-url has no --outbox-secret (PAYONCE_OUTBOX_SECRET)")
	}
	return WebhooksUnsigned.newFinding("merchant %s: the webhook has no secret_file or secret", merchant)
}
