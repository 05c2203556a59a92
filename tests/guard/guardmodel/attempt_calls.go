package guardmodel

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// An attempt begins with one SQL function and ends with another, and the guard has several such pairs. These maps hold
// the statements for each pair. All statements use the same named arguments. @handle identifies the claim. It is the
// fencing token, except with lockPair, where it is the ticket that enter_request returns.
var (
	claimStatements = map[pair]string{
		rowPair: `SELECT outcome, recovered, status, headers::jsonb, body, fence, downstream_key
			FROM guard.open_request(@scope, @key, @target, @hash, NULL, NULL, @recovers, @transactional, @lease, @ttl)`,
		lockPair: `SELECT outcome, recovered, status, headers::jsonb, body, ticket, downstream_key
			FROM guard.enter_request(@scope, @key, @target, @hash, NULL, @lease, @ttl)`,
	}
	commitStatements = map[pair]string{
		rowPair:  `SELECT ok FROM guard.record_commit(@scope, @key, @handle)`,
		lockPair: `SELECT ok FROM guard.record_claim(@scope, @key, @handle, @target, @hash, true, NULL, @lease, @ttl)`,
	}
	endStatements = map[pair]string{
		rowPair: `SELECT outcome FROM guard.close_request(
			@scope, @key, @handle, @recovered, @target, @hash, @status, '{}', 'done', @result, @transaction, @recovers, false, @ttl)`,
		lockPair: `SELECT outcome FROM guard.store_request(
			@scope, @key, @handle, @target, @hash, @status, '{}', 'done', @result, @transaction, false, NULL, @lease, @ttl)`,
	}
)

// attemptCalls makes the SQL calls of one attempt, and keeps their latest results. Its connection is always inside a
// transaction.
type attemptCalls struct {
	route   route
	conn    *pgx.Conn
	request guard.Request

	outcome, handle, downstreamKey string
	recovered                      bool
	response                       int
}

func (a *attemptCalls) query(ctx context.Context, statements map[pair]string, e ending) pgx.Row {
	return a.conn.QueryRow(ctx, statements[a.route.pair], pgx.NamedArgs{
		"scope": a.request.Scope, "key": a.request.Key, "target": a.request.Path, "hash": a.request.Hash,
		"recovers": a.route.recovers, "transactional": a.route.transactional, "lease": lease.Seconds(), "ttl": life.Seconds(),
		"handle": a.handle, "recovered": a.recovered, "status": e.status, "result": e.result, "transaction": e.transaction,
	})
}

// claim claims the key and then commits. It skips the commit if the route uses enter_request (lockPair). That function
// holds the key with a lock instead of a row, and a commit would release the lock.
func (a *attemptCalls) claim(ctx context.Context) error {
	var stored guard.Response
	err := a.query(ctx, claimStatements, ending{}).
		Scan(&a.outcome, &a.recovered, &stored.Status, &stored.Headers, &stored.Body, &a.handle, &a.downstreamKey)
	if err == nil {
		a.response, err = numberOf(stored)
	}
	if err == nil && a.route.pair != lockPair {
		_, err = a.conn.Exec(ctx, "COMMIT AND CHAIN")
	}
	return err
}

func (a *attemptCalls) checkDownstreamKey(ctx context.Context, owner *pgx.Conn) error {
	var want string
	err := owner.QueryRow(ctx, "SELECT guard.downstream_key($1, $2, $3, $4)", a.request.Scope, a.request.Key, a.request.Path, a.request.Hash).Scan(&want)
	if err == nil && a.downstreamKey != want {
		return fmt.Errorf("the downstream key is %q instead of %q", a.downstreamKey, want)
	}
	return err
}

func (a *attemptCalls) commitEarly(ctx context.Context) error {
	var ok bool
	if err := a.query(ctx, commitStatements, ending{}).Scan(&ok); err != nil {
		return err
	}
	if !ok {
		return errors.New("the lease holder could not record its commit")
	}
	_, err := a.conn.Exec(ctx, "COMMIT AND CHAIN")
	return err
}

// end calls the function that ends the attempt. That function may raise pgtest.NotStored to keep the transaction from
// committing. The outcome is then recorded as "refused".
func (a *attemptCalls) end(ctx context.Context, e ending) error {
	if err := a.query(ctx, endStatements, e).Scan(&a.outcome); postgres.SQLState(err) == pgtest.NotStored {
		a.outcome = "refused"
	} else if err != nil {
		return err
	}
	_, err := a.conn.Exec(ctx, "COMMIT AND CHAIN")
	return err
}
