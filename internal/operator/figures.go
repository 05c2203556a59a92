package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/casetext"
)

// Sum is a number of rows and their amount in minor units.
type Sum struct {
	Count  int64 `json:"attempts"`
	Amount int64 `json:"amount"`
}

// Add adds another sum. An amount that would overflow stays at the maximum.
func (s *Sum) Add(other Sum) {
	s.Count += other.Count
	s.Amount += min(other.Amount, math.MaxInt64-s.Amount)
}

// Summary counts the charges or refunds of one time span that have the same kind, provider, currency, status and
// failure code.
type Summary struct {
	Sum

	// Day is the index of the time span in which these charges or refunds started. That span runs from bounds[Day] to
	// bounds[Day+1], where bounds is the argument of Desk.Summaries.
	Day      int    `json:"day"`
	Kind     string `json:"kind"`
	Provider string `json:"provider"`
	Currency string `json:"currency"`
	Status   string `json:"status"`
	// FailureCode is set only for failed charges.
	FailureCode string `json:"failure_code"`
}

// Summaries holds counts and sums of charges and refunds. The servers precompute them in the background.
type Summaries struct {
	// AsOf is the time up to which Rows includes all changes. It is zero until the summaries have been computed for
	// the first time.
	AsOf time.Time `json:"as_of"`
	Rows []Summary `json:"rows"`
}

// Summaries counts charges and refunds by the time span in which they started. bounds holds the limits of the spans,
// such as eight midnights for seven days. They must be ascending, and each must fall on a quarter of an hour. An empty
// merchant means all merchants.
func (d *Desk) Summaries(ctx context.Context, merchant string, bounds []time.Time) (Summaries, error) {
	var found Summaries
	if !d.payments {
		return found, ErrNoPayments
	}
	texts := make([]string, len(bounds))
	for i, bound := range bounds {
		texts[i] = bound.UTC().Format(time.RFC3339)
	}
	err := d.queryJSON(ctx, &found,
		`SELECT payments.operator_summaries(p_bounds => $1::text[]::timestamptz[], p_merchant => nullif($2::text, ''))`, texts, merchant)
	return found, wrapError("read the figures", err)
}

func (d *Desk) queryJSON(ctx context.Context, into any, sql string, args ...any) error {
	var document []byte
	if err := d.pool.QueryRow(ctx, sql, args...).Scan(&document); err != nil {
		return err
	}
	return json.Unmarshal(document, into)
}

// Total is the sum of a list's rows in one state and currency.
type Total struct {
	Sum

	Status, Currency string
}

// Totals are the sums of a whole list.
type Totals struct {
	// Known is false if the list is too long to add up. Rows is then empty.
	Known bool
	// AsOf is zero unless the totals come from the summaries.
	AsOf time.Time
	Rows []Total
}

// add adds a row to the totals. A charge that the buyer replaced with another counts as closed, which is how the lists
// show it.
func (t *Totals) add(row Summary, sum Sum) {
	status, currency := row.Status, row.Currency
	if row.FailureCode == casetext.Replaced {
		status = "closed"
	}
	i, found := slices.BinarySearchFunc(t.Rows, Total{Status: status, Currency: currency}, func(a, b Total) int {
		return cmp.Or(cmp.Compare(a.Currency, b.Currency), cmp.Compare(b.Status, a.Status))
	})
	if !found {
		t.Rows = slices.Insert(t.Rows, i, Total{Status: status, Currency: currency})
	}
	t.Rows[i].Add(sum)
}

const (
	// totalPages limits how many pages of a list Totals reads. Each page has up to csvPage rows.
	totalPages = 3
	// maxSummarized is the longest time range that Totals reads from the summaries: a leap year, plus a margin for a
	// daylight saving change.
	maxSummarized = 367 * 24 * time.Hour
)

// Totals adds up all rows of a list of orders, payments or refunds. It reads a list of up to totalPages pages row by
// row. For a longer list it needs the precomputed summaries, and Totals.Known is false if they cannot be used. They
// can be used for payments and refunds, if the query spans at most a year and does not filter by amount or dispute.
func (d *Desk) Totals(ctx context.Context, list List, q Query) (Totals, error) {
	sql, kind, more := listOrdersSQL, "", []any{q.Amounts.encode()}
	if list != ListOrders {
		sql, kind = listMovementsSQL, map[List]string{ListPayments: "charge", ListRefunds: "refund"}[list]
		more = append(more, kind)
	}
	totals := Totals{Known: true}
	q.After, q.Limit = "", csvPage
	for range totalPages {
		rows, next, err := queryPage[Summary](ctx, d, sql, q, more...)
		if err != nil {
			return Totals{}, fmt.Errorf("add up the %s: %w", list, err)
		}
		for _, row := range rows {
			if q.State == StateOwed { // The amount is the debt, whatever the order's status.
				row.Status = StateOwed
			}
			totals.add(row, Sum{1, row.Amount})
		}
		if q.After = next; next == "" {
			return totals, nil
		}
	}

	until := cmp.Or(q.Until, time.Now().Add(time.Hour).Truncate(time.Hour))
	isDerived := q.State == StateDisputed || q.State == stateRefunded || q.State == stateClosed
	if kind == "" || isDerived || q.Amounts != (AmountRange{}) || until.Sub(q.From) > maxSummarized {
		return Totals{}, nil
	}
	found, err := d.Summaries(ctx, q.Merchant, []time.Time{q.From, until})
	if err != nil || found.AsOf.IsZero() {
		return Totals{}, err
	}
	totals = Totals{Known: true, AsOf: found.AsOf}
	for _, row := range found.Rows {
		if row.Kind == kind && cmp.Or(q.State, row.Status) == row.Status && cmp.Or(q.Provider, row.Provider) == row.Provider {
			totals.add(row, row.Sum)
		}
	}
	return totals, nil
}
