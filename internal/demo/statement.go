package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/reconciliation"
)

// Statement summarizes one provider's statements in one currency.
type Statement struct {
	Provider string `json:"provider"`
	Currency string `json:"currency"`
	Payments int64  `json:"payments"`
	// Amount and Difference are in minor units. Difference is the statement's total minus the total in payonce's
	// records.
	Amount     int64 `json:"amount"`
	Difference int64 `json:"difference"`
	// Cases is the number of statement lines that differ from payonce's records.
	Cases int `json:"cases"`
}

// closeBooks advances the simulator's clock until the daily statements are
// published, and reconciles them with payonce's records.
func (p *trial) closeBooks(ctx context.Context) ([]Statement, error) {
	p.say("  comparing the providers' statements of the day\n")
	all, err := providers.Configured(p.keys.Configure(p.Simulator.URL(), p.Simulator.URL()), nil)
	if err != nil {
		return nil, fmt.Errorf("ask the providers for their statements: %w", err)
	}
	p.Simulator.Pass(3 * 24 * time.Hour)
	read := &reconciliation.Books{DB: p.db}
	ledger := p.Simulator.Ledger()
	var first, last time.Time
	for _, provider := range all {
		for _, day := range days(provider.Name(), ledger[0].At) {
			if first.IsZero() || day.Before(first) {
				first = day
			}
			if day.After(last) {
				last = day
			}
			if err := p.compare(ctx, read, provider, day); err != nil {
				return nil, err
			}
		}
	}
	return sums(ctx, read, first, last)
}

// days returns the dates on which the demo ran, in the provider's time zone.
func days(provider string, began time.Time) []time.Time {
	var found []time.Time
	for _, at := range []time.Time{began, time.Now()} {
		year, month, date := at.In(providers.Describe(provider).Zone).Date()
		if day := time.Date(year, month, date, 0, 0, 0, 0, time.UTC); !slices.ContainsFunc(found, day.Equal) {
			found = append(found, day)
		}
	}
	return found
}

func (p *trial) compare(ctx context.Context, read *reconciliation.Books, provider psp.Provider, day time.Time) error {
	if _, downloads := provider.(psp.Statements); downloads {
		done, err := read.Fetch(ctx, []psp.Provider{provider}, day)
		for _, f := range done {
			if !errors.Is(f.Err, psp.ErrStatementAbsent) {
				err = errors.Join(err, f.Err)
			}
		}
		if err != nil {
			return fmt.Errorf("compare the statement of %s: %w", provider.Name(), err)
		}
		return nil
	}
	file := strings.NewReader(p.Simulator.Settlement(day.Format(time.DateOnly), currencies[provider.Name()]))
	if _, err := read.Import(ctx, file, file.Size(), day); err != nil {
		return fmt.Errorf("compare the settlement of %s: %w", provider.Name(), err)
	}
	return nil
}

func sums(ctx context.Context, read *reconciliation.Books, first, last time.Time) ([]Statement, error) {
	found, err := read.Days(ctx, first, last)
	if err != nil {
		return nil, err
	}
	differences, err := read.Differences(ctx, first, last)
	if err != nil {
		return nil, err
	}
	var all []Statement
	for _, day := range found {
		at := slices.IndexFunc(all, func(s Statement) bool { return s.Provider == day.Provider && s.Currency == day.Currency })
		if at < 0 {
			at = len(all)
			all = append(all, Statement{Provider: day.Provider, Currency: day.Currency})
		}
		all[at].Payments += day.Payments.Count
		all[at].Amount += day.Payments.Amount
		all[at].Difference += day.Difference
	}
	for _, d := range differences {
		for at := range all {
			if all[at].Provider == d.Provider && all[at].Currency == d.Currency {
				all[at].Cases++
			}
		}
	}
	return all, nil
}

// unbalanced describes each way in which the statements differ from payonce's
// records.
func unbalanced(all []Statement, customers int) []string {
	var broken []string
	var payments int64
	for _, s := range all {
		payments += s.Payments
		if s.Difference != 0 || s.Cases != 0 {
			broken = append(broken, fmt.Sprintf("the statement of %s differs in %d lines", s.Provider, s.Cases))
		}
	}
	if payments != int64(customers) {
		broken = append(broken, fmt.Sprintf("%d payments in the statements for %d customers", payments, customers))
	}
	return broken
}

// Balance prints the total of each provider's statements, and how much it differs from payonce's records.
func (r Result) Balance(out io.Writer) error {
	_, err := fmt.Fprintf(out, "\nthe providers' statements of the day, compared with payonce\n")
	for _, s := range r.Statements {
		_, errLine := fmt.Fprintf(out, "%-8s %3d payments %18s   difference %s\n", s.Provider, s.Payments,
			money.Money{Amount: s.Amount, Currency: s.Currency}, money.Money{Amount: s.Difference, Currency: s.Currency})
		err = errors.Join(err, errLine)
	}
	return err
}
