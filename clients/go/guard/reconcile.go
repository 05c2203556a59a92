package guard

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// Reconciler says where Reconcile and ConfirmPaid find their keys. Unless it owns the guard's schema, the database's
// role needs SELECT guard.grant_access('ROLE', 'reconciler').
type Reconciler struct {
	Guard *Guard
	// Database is the option that gives the route its transaction, such as JoinPool(pool).
	Database Option
	// Schema is the tenant's schema, if the route has TenantSchema.
	Schema string
	// Match limits Reconcile to notes that contain this object, such as map[string]any{"kind": "checkout"}.
	Match any
	// Limit is the most keys of one call of Reconcile. The default is 1000.
	Limit int
}

// Counts says what Reconcile did. Unknown includes each Unpaid that came too early. Stale counts the keys that were
// claimed or settled during their look-up. Contradicted is the part of Unpaid that contradicts a stored success or a
// Paid verdict, probably because the look-up uses another identifier than the handler sent.
type Counts struct{ Paid, Unpaid, Unknown, Stale, Failed, Contradicted int }

// Reconcile settles the keys with a note that are due. Call it every minute or so, from any number of processes.
//
// For each key, lookUp asks the provider, outside any transaction. Give that call a timeout. settle then writes its
// rows in Doubt.Tx or Doubt.SQL, and they commit only if its verdict is accepted. As in a handler, WrapPool and
// guardgorm join that transaction. A key comes up at least twice, so settle must record each charge only once.
// After settle has returned, their calls wait for the commit, and then run on the pool. A late call on Doubt.Tx or
// Doubt.SQL fails, and rolls the verdict back.
//
// If either function fails or panics, Reconcile logs that and goes on. It returns an error only if it cannot get the
// next key.
func Reconcile[T any](
	ctx context.Context, r Reconciler,
	lookUp func(context.Context, *Doubt) (T, error), settle func(context.Context, *Doubt, T) (Verdict, error),
) (counts Counts, err error) {
	s, match, err := r.prepare(lookUp != nil && settle != nil)
	if err != nil || testmode.IsStandingIn() {
		return counts, err
	}
	counters := map[string]*int{
		"paid": &counts.Paid, "unpaid": &counts.Unpaid, "closed": &counts.Unpaid, "stale": &counts.Stale,
	}
	for range cmp.Or(r.Limit, 1000) {
		doubt, ticket, err := r.takeNext(ctx, s, match)
		if err != nil || ticket == "" {
			return counts, err
		}
		result, remark, err := func() (_, _ string, err error) {
			defer func() {
				if reason := recover(); reason != nil {
					err = fmt.Errorf("panic: %v\n%s", reason, debug.Stack())
				}
			}()
			found, err := lookUp(ctx, doubt)
			if err != nil {
				return "", "", err
			}
			return r.settle(ctx, s, doubt, ticket, func(ctx context.Context, doubt *Doubt) (Verdict, error) {
				return settle(ctx, doubt, found)
			})
		}()
		if err == nil {
			*cmp.Or(counters[result], &counts.Unknown)++
			counts.noteRemark(ctx, doubt, remark)
			continue
		}
		counts.Failed++
		slog.ErrorContext(ctx, "payonce: could not reconcile a key",
			"key", doubt.Key, "downstream_key", doubt.DownstreamKey, "error", err)
	}
	return counts, nil
}

// noteRemark counts and logs what the guard's SQL has said about a committed verdict.
func (c *Counts) noteRemark(ctx context.Context, d *Doubt, remark string) {
	level := slog.LevelWarn
	switch remark {
	case "":
		return
	case "contradicted":
		c.Contradicted++
		level = slog.LevelError
	}
	message := "payonce: " + cmp.Or(contract.Messages[remark], remark)
	slog.Log(ctx, level, message, "key", d.Key, "downstream_key", d.DownstreamKey)
}

// ConfirmPaid is the second half of Reconcile, for a verified webhook that reports a charge. It calls settle even if
// the key needs no verdict or no longer exists. settle must return Paid, or the zero Verdict to roll back. Acknowledge
// the webhook only if ConfirmPaid returns nil.
func ConfirmPaid(
	ctx context.Context, r Reconciler, scope, key string, settle func(context.Context, *Doubt) (Verdict, error),
) error {
	s, _, err := r.prepare(settle != nil)
	if err != nil {
		return err
	}
	if !isStorable(scope) || !isStorable(key) {
		return fmt.Errorf("%w: %w", ErrInvalidArgument, errNotStorable)
	}
	_, _, err = r.settle(ctx, s, &Doubt{Scope: scope, Key: key}, nil, settle)
	return err
}

func (r Reconciler) prepare(hasFunctions bool) (s *Route, match string, err error) {
	if r.Guard == nil || r.Database == nil || r.Limit < 0 || !hasFunctions {
		return nil, "", fmt.Errorf("%w: Guard, Database or a function is nil, or Limit is negative", ErrInvalidArgument)
	}
	if match, err = encodeNote(cmp.Or[any](r.Match, struct{}{})); err != nil {
		return nil, "", fmt.Errorf("%w: Match: %w", ErrInvalidArgument, err)
	}
	switch s, err = r.Guard.newRoute(day, &r.Guard.jobs, []Option{r.Database}); {
	case err != nil:
		return nil, "", fmt.Errorf("%w: %w", ErrInvalidArgument, err)
	case testmode.IsStandingIn():
		return s, match, nil
	case s.connect == nil:
		return nil, "", fmt.Errorf("%w: Database must join a transaction, as JoinPool does", ErrInvalidArgument)
	}
	return s, match, s.unusable
}

// takeNext commits the hand-out of a key. The ticket is empty if no key is due.
func (r Reconciler) takeNext(ctx context.Context, s *Route, match string) (d *Doubt, ticket string, err error) {
	var target string
	d = new(Doubt)
	next := statement{text: s.guard.statements["next_doubt"], args: []any{match}, into: []any{
		&d.Scope, &d.Key, &target, (*[]byte)(&d.Note), &d.DownstreamKey, (*epoch)(&d.FirstAttemptAt), &ticket,
	}}
	_, err = s.borrow(ctx, func(ctx context.Context, tx *transaction) (bool, error) {
		err := tx.send(ctx, false, tx.listCall(append(tx.selectTenant(r.Schema), next)...)...)
		if errors.Is(err, sql.ErrNoRows) {
			err = nil
		}
		return false, err
	})
	d.IsJob = target == contract.RunTarget
	return d, ticket, r.explain(err)
}

// settle locks a key, lets decide write its rows, and commits them with its verdict. It returns the name of the
// accepted verdict, or else why it rolled back, and the SQL's remark. A webhook's ticket is nil.
func (r Reconciler) settle(
	ctx context.Context, s *Route, d *Doubt, ticket any, decide func(context.Context, *Doubt) (Verdict, error),
) (result, remark string, err error) {
	// An attempt without a key lends its transaction as a route does, and claims nothing.
	a := &attempt{route: s, tenant: r.Schema, label: slog.String("key", d.Key)}
	a.claim.attempt = a
	if refused := a.open(ctx, ctx); refused != nil {
		return "", "", refused.cause
	}
	var isCommitted bool
	if a.tx != nil {
		defer func() { a.tx.gate.Open(isCommitted) }()
		defer a.tx.release(ctx)
		defer a.tx.detach(ctx) // in case decide panics
	}
	standsIn := testmode.IsStandingIn()
	if !standsIn {
		if result, err = a.lockDoubt(ctx, d, ticket); err != nil || result == "stale" {
			return result, "", r.explain(err)
		}
	}
	var verdict Verdict
	d.Tx, d.SQL, a.claim.DownstreamKey = a.claim.Tx, a.claim.SQL, d.DownstreamKey
	if a.perform(ctx, func(ctx context.Context) { verdict, err = decide(ctx, d) }); err != nil || verdict.name == "" {
		return "unknown", "", err
	}
	stored, err := verdict.encode(d.IsJob)
	if err != nil || a.tx == nil {
		return "", "", err
	}
	a.tx.detach(ctx)
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	if !standsIn {
		err = a.tx.sendUnsealed(ctx, true, statement{
			text: s.guard.statements["settle_doubt"], into: []any{&result, &remark},
			args: []any{d.Scope, d.Key, ticket, verdict.name, stored.status, stored.headers, stored.body},
		}, seal)
		if result == "other_schema" {
			err = errOtherSchema
		}
		if err != nil || result != "settled" && result != "no_note" {
			return result, "", err
		}
	}
	// A rollback is safe here, because the key comes due again. After a handler's, a retry could charge again.
	if a.tx.hasRefused.Load() {
		return "", "", errNotAwaited
	}
	err = a.tx.commit(ctx)
	isCommitted = err == nil
	return verdict.name, remark, err
}

var errNotAwaited = errors.New("a goroutine used the transaction after settle had returned, " +
	"so all its writes roll back; wait for every goroutine that uses it")

var errOtherSchema = errors.New("the key was claimed under another database schema")

// lockDoubt locks the key in the attempt's transaction, and fills in d.
func (a *attempt) lockDoubt(ctx context.Context, d *Doubt, ticket any) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, max(finishTimeout, a.route.guard.limitClaim()))
	defer cancel()
	var got outcome
	var target string
	a.tx.hasWork = true // Otherwise the rollback of a nested transaction would drop the lock.
	err := a.tx.send(ctx, true, statement{
		text: a.route.guard.statements["lock_doubt"], args: []any{d.Scope, d.Key, ticket},
		into: []any{&got.name, &target, (*[]byte)(&d.Note), &d.DownstreamKey, (*epoch)(&d.FirstAttemptAt),
			&got.status, &got.headers, &got.body},
	})
	if got.name == "other_schema" {
		err = errOtherSchema
	}
	if d.IsJob = target == contract.RunTarget; err == nil && got.status != 0 {
		var headers map[string]string
		err = json.Unmarshal(got.headers, &headers)
		d.Response = &Response{Status: got.status, Header: http.Header{}, Body: got.body}
		restoreHeaders(d.Response.Header, headers)
	}
	return got.name, err
}

// explain adds the remedy to an error of the reconciling functions.
func (r Reconciler) explain(err error) error {
	switch schema := r.Guard.schema; {
	case hasState(err, insufficientPrivilege):
		return fmt.Errorf("%w; as the guard's owner, run SELECT %s.grant_access('ROLE', 'reconciler')", err, schema)
	case isMissingSQL(err):
		return fmt.Errorf("%w; the schema %s needs version %d of the guard's SQL", err, schema, contract.GuardVersion)
	}
	return err
}
