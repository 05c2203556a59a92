package guardmodel

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/jackc/pgx/v5"
)

var isolationLevels = []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable}

// checkLifecycles makes seeded random calls for each of count keys, and compares every result with the lifecycle model.
func checkLifecycles(ctx context.Context, target Target, count int) error {
	var conns [2]*pgx.Conn
	for i, config := range []*pgx.ConnConfig{target.Owner, target.App} {
		conn, err := pgx.ConnectConfig(ctx, config)
		if err != nil {
			return fmt.Errorf("%w: %w", errSetup, err)
		}
		defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
		conns[i] = conn
	}
	if _, err := conns[0].Exec(ctx, "GRANT EXECUTE ON FUNCTION guard.next_doubt, guard.settle_doubt TO payonce_app"); err != nil {
		return fmt.Errorf("%w: %w", errSetup, err)
	}
	for seed := range count {
		w := &keyWalk{
			owner: conns[0], app: conns[1], key: fmt.Sprint("key-", seed), level: isolationLevels[seed%3],
			random: rand.New(rand.NewPCG(uint64(seed), 0)), //nolint:gosec // a seeded test
		}
		steps := []func(context.Context) error{
			w.claim, w.claim, w.renew, w.renew, w.end, w.end, w.wait, w.wait, w.wait, w.handOut, w.handOut, w.settle, w.settle,
		}
		for i, step := 0, w.claim; i < 30; i, step = i+1, choose(w, steps...) {
			if err := errors.Join(step(ctx), w.compare(ctx)); err != nil {
				return fmt.Errorf("seed %d at %s: %w\n%s", seed, w.level, err, strings.Join(w.log, "\n"))
			}
		}
	}
	return nil
}

// keyWalk makes the calls for one key, both in the database and in the model.
type keyWalk struct {
	owner, app *pgx.Conn
	key        string
	level      pgx.TxIsoLevel
	random     *rand.Rand
	model      lifecycle
	attempts   []walkAttempt
	tickets    []handedOut
	log        []string
}

type walkAttempt struct {
	fence               string
	epoch               int
	recovers, recovered bool
}

func choose[T any](w *keyWalk, options ...T) T { return options[w.random.IntN(len(options))] }

// chooseRecent usually returns the last element, and sometimes an earlier one, which may be stale.
func chooseRecent[T any](w *keyWalk, options []T) T {
	return choose(w, options[len(options)-1], choose(w, options...))
}

// call runs one statement in its own transaction. $1 is the key.
func (w *keyWalk) call(ctx context.Context, statement string, arguments []any, results ...any) error {
	return pgx.BeginTxFunc(ctx, w.app, pgx.TxOptions{IsoLevel: w.level}, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, statement, append([]any{w.key}, arguments...)...).Scan(results...)
	})
}

func (w *keyWalk) record(step ...any) {
	w.log = append(w.log, strings.TrimSpace(fmt.Sprintln(step...)))
}

func expect[T comparable](got, want T, err error) error {
	if err == nil && got != want {
		return fmt.Errorf("got %v instead of %v", got, want)
	}
	return err
}

func (w *keyWalk) claim(ctx context.Context) error {
	noted, a := choose(w, true, false), walkAttempt{recovers: choose(w, true, true, false)}
	w.record("claim with note", noted, "recovers", a.recovers)
	var outcome string
	err := w.call(ctx, `SELECT outcome, fence, recovered FROM guard.open_request_with_note(
		'lifecycle', $1, '/', sha256(''), NULL, NULL, $2, true, $3, 86400, NULL,
		CASE WHEN $4 THEN json_build_object('key', $1::text)::text END)`,
		[]any{a.recovers, 60 * leaseMinutes, noted}, &outcome, &a.fence, &a.recovered)
	want := w.model.claim(noted, a.recovers)
	if a.epoch = w.model.epochs; want == "claimed" {
		w.attempts = append(w.attempts, a)
	}
	return expect(outcome, want, err)
}

func (w *keyWalk) renew(ctx context.Context) error {
	a := chooseRecent(w, w.attempts)
	w.record("renew", a.epoch)
	w.model.renew(a.epoch)
	return w.call(ctx, "SELECT guard.renew_request('lifecycle', $1, $2, $3)", []any{a.fence, 60 * leaseMinutes}, nil)
}

func (w *keyWalk) end(ctx context.Context) error {
	a, e := chooseRecent(w, w.attempts), choose(w,
		ending{"by_status", 201, "open"}, ending{"by_status", 409, "ended"}, ending{"by_status", 307, "ended"},
		ending{"by_status", 500, "ended"}, ending{"no_effect", 503, "ended"}, ending{"unknown", 500, "ended"})
	w.record("end", a.epoch, e)
	w.model.end(a.epoch, a.recovers, e)
	var outcome string
	err := w.call(ctx, "SELECT outcome FROM guard.close_request('lifecycle', $1, $2, $3, '/', sha256(''), $4, '{}', '', $5, $6, $7)",
		[]any{a.fence, a.recovered, e.status, e.result, e.transaction, a.recovers}, &outcome)
	// Only the attempt whose own response is stored may commit.
	return expect(outcome == "completed", a.epoch == w.model.epochs && w.model.key.status != 0, err)
}

func (w *keyWalk) wait(ctx context.Context) error {
	minutes := choose(w, 1, 3, 3, leaseMinutes, leaseMinutes, hourMinutes, hourMinutes, 22*hourMinutes+20, dayMinutes, 29*dayMinutes)
	w.record("wait", minutes)
	w.model.now += minutes
	return shiftTimes(ctx, w.owner, "lifecycle", w.key, minutes)
}

// shiftTimes lets time pass for one key. It computes in UTC, as Citus requires.
func shiftTimes(ctx context.Context, owner *pgx.Conn, keyScope, key string, minutes int) error {
	for table, columns := range map[string][]string{
		"idempotency_keys": {"locked_at", "lease_until", "created_at", "completed_at", "expires_at", "deadline", "due_at"},
		"renewals":         {"lease_until"},
	} {
		for i, column := range columns {
			columns[i] = fmt.Sprintf("%[1]s = (%[1]s AT TIME ZONE 'UTC' - make_interval(mins => $3)) AT TIME ZONE 'UTC'", column)
		}
		update := fmt.Sprintf("UPDATE guard.%s SET %s WHERE scope = $1 AND key = $2", table, strings.Join(columns, ", "))
		if _, err := owner.Exec(ctx, update, keyScope, key, minutes); err != nil {
			return err
		}
	}
	return nil
}

func (w *keyWalk) handOut(ctx context.Context) error {
	w.record("hand out")
	h := handedOut{epoch: w.model.epochs, at: w.model.now}
	err := w.call(ctx, "SELECT min(ticket) FROM guard.next_doubt(json_build_object('key', $1::text)::text)", nil, &h.ticket)
	if h.ticket != nil {
		w.tickets = append(w.tickets, h)
	}
	return expect(h.ticket != nil, w.model.handOut(), err)
}

func (w *keyWalk) settle(ctx context.Context) error {
	h, result := chooseRecent(w, append([]handedOut{{}}, w.tickets...)), choose(w, "paid", "unpaid", "unpaid", "closed")
	if h.ticket == nil && result != "paid" {
		return nil
	}
	status := map[string]int{"paid": 200, "unpaid": 402, "closed": 410}[result]
	w.record("settle", result, "for the hand-out at", h.at)
	var outcome string
	err := w.call(ctx, "SELECT guard.settle_doubt('lifecycle', $1, $2, $3, $4, NULL, '')", []any{h.ticket, result, status}, &outcome)
	return expect(outcome, w.model.settle(h, result, status), err)
}

func (w *keyWalk) compare(ctx context.Context) error {
	var state string
	var status int
	var noted bool
	err := errors.Join(
		w.owner.QueryRow(ctx, "SELECT coalesce(min(state), 'absent'), coalesce(min(response_status), 0) FROM guard.inspect('lifecycle', $1)",
			w.key).Scan(&state, &status),
		w.owner.QueryRow(ctx, "SELECT count(note) > 0 FROM guard.idempotency_keys WHERE scope = 'lifecycle' AND key = $1", w.key).Scan(&noted))
	return expect([3]any{state, status, noted}, [3]any{w.model.state(), w.model.key.status, w.model.key.noted}, err)
}
