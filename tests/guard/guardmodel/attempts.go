package guardmodel

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// checkAttempts runs each case, and compares its results and the key's final row with the model.
func checkAttempts(ctx context.Context, target Target, cases []attemptCase, changes ...replacement) error {
	copied, drop, err := target.cloneStepped(ctx, changes...)
	if err != nil {
		return fmt.Errorf("%w: %w", errSetup, err)
	}
	defer func() { _ = drop(context.WithoutCancel(ctx)) }()
	var conns [3]*pgx.Conn
	for i, config := range []*pgx.ConnConfig{copied.Owner, copied.App, copied.App} {
		if conns[i], err = pgx.ConnectConfig(ctx, config); err != nil {
			return fmt.Errorf("%w: %w", errSetup, err)
		}
		defer func() { _ = conns[i].Close(context.WithoutCancel(ctx)) }()
	}
	for _, c := range cases {
		if err := c.check(ctx, conns[0], conns[1], conns[2]); err != nil {
			return fmt.Errorf("%+v: %w", c, err)
		}
	}
	return nil
}

// errSetup marks a failure of the test's setup, as opposed to a bug that the check found.
var errSetup = errors.New("set up the database")

// attemptCase is one attempt at a request, from its claim to its ending.
type attemptCase struct {
	route   route
	initial attemptState
	request int
	// commitsEarly means that the handler commits rows of its own before it ends.
	commitsEarly bool
	// ending says how the attempt ends after its claim. It is nil for a case that checks only the claim.
	ending *ending
}

// listAttemptCases returns two kinds of case for each route. A claim-only case tries one request on one initial state
// of the key. A full case claims the key and then ends the attempt with an ending from listEndings. A full case starts
// from a key that is absent, is in doubt, or has an expired response.
func listAttemptCases() (cases []attemptCase) {
	states := initialStates()
	for _, r := range []route{
		{pair: rowPair}, {pair: rowPair, recovers: true}, {pair: rowPair, transactional: true}, {pair: rowPair, transactional: true, recovers: true},
		{pair: lockPair, transactional: true},
	} {
		for _, s := range states {
			for _, initial := range []attemptState{{state: s}, {state: s, hasEffects: true}, {state: s, locked: true}} {
				for request := 1; request <= requests && (s.exists || !initial.hasEffects); request++ {
					cases = append(cases, attemptCase{route: r, initial: initial, request: request})
				}
			}
		}
		for _, s := range []state{states[absent], states[inDoubt], states[completedPastLife]} {
			c := attemptCase{route: r, initial: attemptState{state: s}, request: 1}
			if outcome, _ := r.predictClaim(c.initial, 1); outcome != "claimed" {
				continue
			}
			for _, e := range r.listEndings() {
				c.ending, c.commitsEarly = &e, false
				cases = append(cases, c)
				if c.commitsEarly = true; !s.exists {
					cases = append(cases, c)
				}
			}
		}
	}
	return cases
}

func (c attemptCase) check(ctx context.Context, owner, app, other *pgx.Conn) error {
	if _, err := app.Exec(ctx, "ROLLBACK; BEGIN"); err != nil {
		return err
	}
	if _, err := other.Exec(ctx, "ROLLBACK"); err != nil {
		return err
	}
	if err := c.initial.install(ctx, owner, other); err != nil {
		return err
	}
	a := &attemptCalls{route: c.route, conn: app, request: requestOf(0, c.request)}
	outcome, recovered := c.route.predictClaim(c.initial, c.request)
	if err := a.claim(ctx); err != nil {
		return err
	}
	response := 0
	if outcome == "replay" {
		response = c.initial.response
	}
	if a.outcome != outcome || a.recovered != recovered || a.response != response {
		return fmt.Errorf("the claim gave %s, recovered %t and response %d instead of %s, %t and %d", a.outcome, a.recovered, a.response, outcome, recovered, response)
	}
	if outcome == "claimed" {
		if err := a.checkDownstreamKey(ctx, owner); err != nil {
			return err
		}
	}
	if c.ending == nil {
		return nil
	}
	if c.commitsEarly {
		if err := a.commitEarly(ctx); err != nil {
			return err
		}
	}
	if err := a.end(ctx, *c.ending); err != nil {
		return err
	}
	want := c.route.predictEnding(*c.ending, recovered, c.commitsEarly)
	if a.outcome != want.outcome {
		return fmt.Errorf("%+v gave %s instead of %s", *c.ending, a.outcome, want.outcome)
	}
	if want.key == "" {
		return nil
	}
	key, err := describeKey(ctx, owner)
	if err == nil && key != want.key {
		return fmt.Errorf("%+v left the key %s instead of %s", *c.ending, key, want.key)
	}
	return err
}

// install writes the key's row for this state. If s.locked is set, a competing request on the connection `other` also
// locks the key, with a different lease length than the attempt under test.
func (s attemptState) install(ctx context.Context, owner, other *pgx.Conn) error {
	if s.locked {
		request := requestOf(0, 1)
		if err := begin(ctx, owner, state{}); err != nil {
			return err
		}
		if _, err := other.Exec(ctx, "BEGIN"); err != nil {
			return err
		}
		if _, err := other.Exec(ctx, "SELECT guard.enter_request($1, $2, $3, $4, NULL, 600)", scope, request.Key, request.Path, request.Hash); err != nil {
			return err
		}
	}
	if err := begin(ctx, owner, s.state); err != nil || !s.hasEffects {
		return err
	}
	_, err := owner.Exec(ctx, "UPDATE guard.idempotency_keys SET has_effects = true")
	return err
}

// describeKey describes the state in which a retry would find the key. It also checks that a completed key has its full
// TTL.
func describeKey(ctx context.Context, owner *pgx.Conn) (key string, err error) {
	err = owner.QueryRow(ctx, `
		SELECT coalesce((
		    SELECT concat_ws(' ', guard.state(completed_at, lease_until, expires_at, proof.now()), response_status,
		                     CASE WHEN completed_at IS NULL AND has_effects THEN 'with effects' END,
		                     CASE WHEN expires_at - completed_at <> $1 THEN 'with another TTL' END)
		      FROM guard.idempotency_keys), 'free')`, life).Scan(&key)
	return key, err
}

// listEndings returns the ways in which a handler can end. A handler either names its result, such as "success", or
// lets its HTTP status decide ("by_status"). Both forms are combined with every transaction state.
func (r route) listEndings() (endings []ending) {
	for _, transaction := range []string{"none", "open", "committing", "ended"} {
		for _, status := range []int{200, 306, 307, 399, 400, 408, 429, 499, 500, 503} {
			endings = append(endings, ending{"by_status", status, transaction})
		}
		for _, result := range []string{"success", "failure", "no_effect", "unknown"} {
			endings = append(endings, ending{result, 200, transaction}, ending{result, 500, transaction})
		}
	}
	return endings
}
