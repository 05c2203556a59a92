package reconciliation

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

const (
	// publishDelay is how long after a day's end its statement is requested.
	publishDelay = 10 * time.Hour
	// quietAfterDays is how many days to wait for a statement that the provider says does not exist. After that,
	// the day counts as empty if payonce knows of no payment or refund on it.
	quietAfterDays = 2
)

// Fetched is the result of one download.
type Fetched struct {
	Provider, Account, Report string
	Day                       time.Time
	Entries                   int
	// Format is the report's name in the list of imports, whereas Report is its name in the provider's API.
	Format string
	// Err is psp.ErrStatementLater if the provider has not published the statement yet.
	Err error
}

// source is one report of one provider account, with the days to download.
type source struct {
	books            *Books
	adapter          psp.Statements
	provider, report string
	funds            bool
	days             []time.Time
}

func (s source) findFormat() string {
	for _, format := range providers.Describe(s.provider).StatementFormats {
		if format.Funds == s.funds && format.Coverage == statements.WholeDays && format.IsUsable() {
			return format.Name
		}
	}
	return s.report
}

// Fetch is FetchAll for this account and the given providers.
func (b *Books) Fetch(ctx context.Context, all []psp.Provider, day time.Time) ([]Fetched, error) {
	account := *b
	account.Providers = all
	return FetchAll(ctx, []*Books{&account}, day)
}

// FetchAll downloads and imports the statements of one day. If the day argument is zero, it fetches all statements
// that are due. All accounts must use the same database.
func FetchAll(ctx context.Context, accounts []*Books, day time.Time) ([]Fetched, error) {
	var sources []source
	for _, b := range accounts {
		for _, provider := range b.Providers {
			if adapter, ok := provider.(psp.Statements); ok {
				for i, report := range adapter.StatementReports() {
					sources = append(sources, source{
						books: b, adapter: adapter, provider: provider.Name(), report: report, funds: i > 0, days: statements.OneDay(day).Days(),
					})
				}
			}
		}
	}
	if day.IsZero() && len(accounts) > 0 {
		if err := cmp.Or(accounts[0].Review(ctx), accounts[0].findDueDays(ctx, sources)); err != nil {
			return nil, err
		}
	}
	var done []Fetched
	for _, s := range sources {
		for _, day := range s.days {
			entries, err := s.fetch(ctx, day)
			done = append(done, Fetched{Provider: s.provider, Account: s.books.Account, Report: s.report, Format: s.findFormat(), Day: day, Entries: entries, Err: err})
			if errors.Is(err, psp.ErrStatementBusy) || err != nil && !errors.Is(err, psp.ErrStatementLater) && !errors.As(err, &RejectedError{}) {
				break // downloads for the other days would fail too
			}
		}
	}
	return done, ctx.Err()
}

func (b *Books) findDueDays(ctx context.Context, sources []source) error {
	var names, accounts []string
	var funds []bool
	var last []time.Time
	for _, s := range sources {
		names, accounts, funds = append(names, s.provider), append(accounts, s.books.Account), append(funds, s.funds)
		last = append(last, statements.DayOf(clock.Now().Add(-publishDelay).In(providers.Describe(s.provider).Zone)).AddDate(0, 0, -1))
	}
	type due struct {
		Source int
		Day    time.Time
	}
	return forEach(ctx, b, func(d due) error {
		sources[d.Source-1].days = append(sources[d.Source-1].days, d.Day)
		return nil
	}, `SELECT source, day FROM payments.statement_list_due(
    p_providers => $1::text[], p_accounts => $2::text[], p_funds => $3::boolean[], p_last => $4::date[])`, names, accounts, funds, last)
}

func (s source) fetch(ctx context.Context, day time.Time) (entries int, err error) {
	file := File{Name: s.report + " " + day.Format(time.DateOnly), Period: statements.OneDay(day), downloaded: true}
	var download statements.Download
	err = s.adapter.Statement(ctx, s.report, day, &download)
	empty := errors.Is(err, psp.ErrStatementEmpty)
	if errors.Is(err, psp.ErrStatementAbsent) && day.AddDate(0, 0, quietAfterDays).Before(today(s.provider)) {
		err = cmp.Or(forEach(ctx, s.books, func(row struct{ Quiet bool }) error {
			empty = row.Quiet
			return nil
		}, "SELECT payments.statement_is_quiet(p_provider => $1::text, p_account => $2::text, p_zone => $3::text, p_day => $4::date) AS quiet",
			s.provider, s.books.Account, providers.Describe(s.provider).Zone.String(), day), err)
	}
	if empty {
		return 0, s.books.write(ctx, func(ctx context.Context, tx pgx.Tx) error {
			return s.books.importEmpty(ctx, tx, s.provider, s.funds, file)
		})
	}
	if err != nil {
		return 0, err
	}
	content, err := download.Content()
	if err != nil {
		return 0, err
	}
	file.Content, file.Size = content, content.Size()
	imported, err := s.books.ImportFile(ctx, file)
	return imported.Entries, err
}

// Run fetches the due statements every hour until ctx ends. It waits before the first run, so that it does not compete
// with requests while the server is starting.
func Run(ctx context.Context, accounts []*Books, log *slog.Logger) {
	for wait := time.Minute; ; wait = time.Hour {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		done, err := FetchAll(ctx, accounts, time.Time{})
		if err != nil && ctx.Err() == nil {
			log.WarnContext(ctx, "could not fetch the providers' statements, will retry", "error", err)
		}
		for _, f := range done {
			log := log.With("provider", f.Provider, "account", f.Account, "report", f.Report, "day", f.Day.Format(time.DateOnly))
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
