package reconciliation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// published is how long after a day's end its statement is asked for: Alipay and
// WeChat Pay want it so.
const published = 10 * time.Hour

// Fetched tells what became of one statement.
type Fetched struct {
	Provider, Report string
	Day              time.Time
	Entries          int
	// Err is psp.ErrStatementLater where the provider has none yet.
	Err error
}

// Fetch downloads and compares the statements of all providers that hand them out:
// those of day, or with none those that are out and were not read.
func (b *Books) Fetch(ctx context.Context, all []psp.Provider, day time.Time) ([]Fetched, error) {
	var done []Fetched
	for _, provider := range all {
		source, ok := provider.(psp.Statements)
		if !ok {
			continue
		}
		for i, report := range source.StatementReports() {
			days := []time.Time{day}
			if day.IsZero() {
				var err error
				if days, err = b.due(ctx, provider.Name(), i > 0, time.Now()); err != nil {
					return done, err
				}
			}
			for _, day := range days {
				entries, err := b.fetch(ctx, provider.Name(), source, report, i > 0, day)
				done = append(done, Fetched{Provider: provider.Name(), Report: report, Day: day, Entries: entries, Err: err})
				if err != nil && !errors.Is(err, psp.ErrStatementLater) {
					break // the other days would fail as well
				}
			}
		}
	}
	return done, ctx.Err()
}

func (b *Books) due(ctx context.Context, provider string, funds bool, now time.Time) ([]time.Time, error) {
	last := now.Add(-published).In(providers.Describe(provider).Zone).AddDate(0, 0, -1)
	rows, err := b.DB.Query(ctx, "SELECT payments.statement_due(p_provider => $1::text, p_funds => $2::boolean, p_last => $3::date)",
		provider, funds, last.Format(time.DateOnly))
	if err != nil {
		return nil, fmt.Errorf("look for statements that were not read: %w", err)
	}
	days, err := pgx.CollectRows(rows, pgx.RowTo[time.Time])
	if err != nil {
		return nil, fmt.Errorf("look for statements that were not read: %w", err)
	}
	return days, nil
}

func (b *Books) fetch(
	ctx context.Context, provider string, source psp.Statements, report string, funds bool, day time.Time,
) (entries int, err error) {
	var file held
	err = source.Statement(ctx, report, day, &file)
	if errors.Is(err, psp.ErrStatementEmpty) {
		return 0, b.empty(ctx, provider, funds, day)
	}
	if err != nil {
		return 0, err
	}
	content, err := file.content()
	if err != nil {
		return 0, err
	}
	statement, err := b.Import(ctx, content, content.Size(), day)
	return statement.Entries, err
}

// empty records a day on which a provider moved nothing.
func (b *Books) empty(ctx context.Context, provider string, funds bool, day time.Time) error {
	tx, err := b.begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	return end(ctx, tx, provider, funds, nil, day)
}

// Run fetches what is due every hour until ctx ends. It leaves a server that has just
// started to its requests.
func (b *Books) Run(ctx context.Context, all []psp.Provider, log *slog.Logger) {
	for wait := time.Minute; ; wait = time.Hour {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		done, err := b.Fetch(ctx, all, time.Time{})
		if err != nil && ctx.Err() == nil {
			log.WarnContext(ctx, "could not fetch the providers' statements, will retry", "error", err)
		}
		for _, f := range done {
			log := log.With("provider", f.Provider, "report", f.Report, "day", f.Day.Format(time.DateOnly))
			switch {
			case ctx.Err() != nil:
			case errors.Is(f.Err, psp.ErrStatementLater):
				log.InfoContext(ctx, "the provider has no statement yet")
			case f.Err != nil:
				log.WarnContext(ctx, "could not compare a statement, will retry", "error", f.Err)
			default:
				log.InfoContext(ctx, "compared a statement", "entries", f.Entries)
			}
		}
	}
}
