package chaos

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Verdict is what the judge says of one promise.
type Verdict struct {
	Promise string `json:"promise"`
	// Judged is in how many places it was looked for.
	Judged int `json:"judged"`
	// Broken tells where it does not hold.
	Broken []string `json:"broken,omitempty"`

	// orders has the order of each violation that is about one, by its index in Broken.
	orders map[int]string
}

func (v *Verdict) check(held bool, format string, args ...any) {
	v.Judged++
	if !held {
		v.Broken = append(v.Broken, fmt.Sprintf(format, args...))
	}
}

// checkOrder is check for what lost commits of that order can explain.
func (v *Verdict) checkOrder(orderID string, held bool, format string, args ...any) {
	if !held {
		if v.orders == nil {
			v.orders = map[int]string{}
		}
		v.orders[len(v.Broken)] = orderID
	}
	v.check(held, format, args...)
}

// CheckDatabase checks the invariants that need only a settled database: stock is
// exact, given its initial quantities, and everything has reached a final state.
func CheckDatabase(ctx context.Context, conn *pgx.Conn, stock map[string]int64) (map[string]Verdict, error) {
	var e evidence
	if err := errors.Join(e.read(ctx, conn), e.unended.read(ctx, conn)); err != nil {
		return nil, fmt.Errorf("read the database: %w", err)
	}
	return map[string]Verdict{"stock": e.stockIsExact(stock), "unfinished": e.allEnded()}, nil
}

// judge looks at everything and counts.
func (w *world) judge(ctx context.Context) (Report, error) {
	e := &evidence{stories: w.stories, mails: map[string]int{}, wavered: w.wavered, outages: w.database.outages}
	e.addTrades(w.Simulator.Trades())
	e.findExposed(w.database.losses, w.Requests(), w.Mailbox.Mails())
	for _, mail := range w.Mailbox.Mails() {
		e.mails[mail.OrderID+" "+mail.Kind+" "+mail.Reference]++
	}
	var err error
	if e.unended, err = w.unended(ctx); err != nil {
		return Report{}, err
	}
	if err := w.database.owner(ctx, func(conn *pgx.Conn) error { return e.read(ctx, conn) }); err != nil {
		return Report{}, fmt.Errorf("read the database: %w", err)
	}
	if e.panics, err = panics(w.dir); err != nil {
		return Report{}, err
	}
	r := Report{
		Seed: w.options.Seed, Seconds: w.options.Duration.Seconds(), Servers: w.options.Servers, Clients: w.options.Clients,
		Failover: w.options.Failover, Keys: len(e.stories), Orders: len(e.orders), Mails: len(w.Mailbox.Mails()),
		Statuses: map[string]int{}, Faults: w.Faults(),
		Cases: map[string]int{}, Exposed: len(e.exposed),
	}
	if r.Failover == Asynchronous {
		r.Verdicts = e.verdictsAfterLoss()
	} else {
		r.Verdicts = e.verdicts()
	}
	r.Exemptions = e.listExemptions()
	for _, c := range e.cases {
		r.Cases[c.kind]++
	}
	for _, s := range e.stories {
		for _, answer := range s.Answers() {
			r.Requests++
			r.Statuses[statusName(answer.Status)]++
			if answer.Replayed {
				r.Replays++
			}
		}
	}
	for _, entry := range w.Simulator.Ledger() {
		if entry.Kind == "charge" {
			r.Charges++
		} else {
			r.Refunds++
		}
	}
	return r, nil
}

func statusName(status int) string {
	if status == 0 {
		return "none"
	}
	return fmt.Sprint(status)
}
