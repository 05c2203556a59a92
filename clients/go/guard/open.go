package guard

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
)

// mustBeginLate is an SQL expression that decides when the handler's transaction begins. Normally the guard sends
// BEGIN together with the claim. If the expression is true, BEGIN is postponed until the handler's first statement. It
// is true in two cases:
//   - idle_in_transaction_session_timeout is set. After an early BEGIN, the transaction could time out while the
//     handler calls a provider.
//   - The default isolation level is not READ COMMITTED. After an early BEGIN, the transaction would take its
//     snapshot before the handler could lock a table.
//
// The second case applies only if idle_session_timeout is off. With that timeout, PostgreSQL could close the
// connection before the postponed BEGIN.
const mustBeginLate = `pg_catalog.current_setting('idle_in_transaction_session_timeout') <> '0'
	OR pg_catalog.current_setting('default_transaction_isolation') <> 'read committed' AND pg_catalog.current_setting('idle_session_timeout') = '0'`

// inspectRole is a query with two columns: the connection's current schema, and whether SET ROLE could give the
// connection access to the guard's schema.
const inspectRole = `SELECT coalesce(pg_catalog.current_schema()::text, ''), EXISTS (SELECT FROM pg_catalog.pg_roles AS r
	WHERE pg_catalog.pg_has_role(session_user, r.oid, 'MEMBER') AND pg_catalog.has_schema_privilege(r.oid, $1::text, 'USAGE'))`

func newToken() []byte {
	token := make([]byte, 16)
	_, _ = rand.Read(token) // never fails
	return token
}

// formatUUID makes a UUID of version 4 from 16 random bytes.
func formatUUID(random []byte) string {
	id := [16]byte(random)
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// claimKey commits the claim and prepares the route's transaction. It returns nil if the handler should run. Otherwise
// it returns the replay or the error to send.
func (a *attempt) claimKey(ctx, work context.Context) *outcome {
	s, claim, r, token := a.route, &a.claim, &a.request, newToken()
	if s.unusable != nil {
		return a.reportFailure(ctx, s.unusable)
	}
	borrowing, stop := s.watchPoolWait(work)
	defer stop()
	if r.mayRepeat {
		if err := a.resolveKey(borrowing); err != nil {
			return a.reportFailure(ctx, err)
		}
	}
	var got outcome
	var isInDoubt bool
	query := statement{
		text: s.guard.statements["claim"],
		args: []any{claim.Scope, r.key, r.target, r.hash[:], r.rawHash[:], token, s.recovers, s.connect != nil,
			s.lease.Seconds(), s.ttl.Seconds(), nil, a.note},
		into: got.targets(&a.fence, &a.tookOver, &claim.DownstreamKey, &claim.Recovered,
			(*epoch)(&claim.FirstAttemptAt), &isInDoubt),
	}
	var sent int
	var err error
	switch {
	case r.key == "":
		claim.DownstreamKey, claim.FirstAttemptAt, got.name = formatUUID(token), time.Now(), "claimed"
		if s.connect != nil {
			a.tx, err = s.begin(borrowing, a.tenant)
		}
	case s.connect == nil:
		sent, err = s.guard.call(ctx, s.guard.limitClaim(), query)
	default:
		sent, err = a.openInPool(borrowing, query, &got)
	}
	if err != nil {
		got = *a.reportFailure(ctx, err)
	} else if isInDoubt {
		a.logDoubt(ctx, slog.LevelWarn, "payonce: a retry was refused, because its key is in doubt")
		if got.name == "mismatch" {
			got.name = "mismatch_in_doubt"
		}
	}
	switch {
	case got.name == "claimed":
		if a.tx != nil {
			a.tx.conn.lend(a.tx, claim)
			_ = a.tx.conn.withPgx(func(conn *pgx.Conn) error {
				a.readConfig, a.backend = conn.Config, cmp.Or(a.backend, int(conn.PgConn().PID()))
				return nil
			})
		}
		a.keepLease(ctx)
		return nil
	case got.name != "unavailable" && got.name != "busy":
		sent--
	}
	if sent > 0 && !s.inTest { // Cancel a claim whose result was lost. Try twice, because the first try may arrive before the claim has committed.
		cancel := func() { a.tryCall(ctx, time.Minute, "cancel", token) }
		time.AfterFunc(500*time.Millisecond, cancel)
		time.AfterFunc(5*time.Second, cancel)
	}
	return &got
}

// resolveKey replaces a header that repeats one key with that key. The guard's SQL decides, because a stored key
// may be the whole header.
func (a *attempt) resolveKey(ctx context.Context) (err error) {
	s, key := a.route, ""
	query := statement{text: s.guard.statements["resolve_key"], args: []any{a.claim.Scope, a.request.key}}
	query.into = []any{&key}
	if s.connect != nil {
		_, err = s.borrow(ctx, func(ctx context.Context, tx *transaction) (bool, error) {
			return false, tx.send(ctx, false, tx.listCall(query)...)
		})
	}
	if s.connect == nil || hasState(err, insufficientPrivilege) && !s.inTest { // See openForRole.
		_, err = s.guard.call(ctx, s.guard.limitClaim(), query)
	}
	if err == nil {
		a.request.key, a.claim.Key, a.request.mayRepeat = key, key, false
	}
	return err
}

// openInPool commits the claim on the same connection that the handler will use. It also begins the handler's
// transaction in that round trip, unless the transaction must begin later (see mustBeginLate).
func (a *attempt) openInPool(ctx context.Context, query statement, got *outcome) (sent int, err error) {
	s := a.route
	var schema string
	var hasStandby, isLate bool
	here := statement{text: s.guard.openHere, args: append(query.args[:10:10], a.note),
		into: append(query.into, &schema, &hasStandby, &isLate, &a.backend)}
	a.tx, err = s.borrow(ctx, func(ctx context.Context, tx *transaction) (keep bool, err error) {
		batch, beginsNow := tx.listCall(append(tx.selectTenant(a.tenant), here)...), !s.beginsLate.Load()
		if beginsNow {
			batch = append(batch, tx.listBegin(a.tenant)...)
		}
		if err = tx.send(ctx, beginsNow, batch...); !hasState(err, readOnly) { // A refused claim needs no cancelling.
			sent++
		}
		a.schema = schema
		if hasState(err, insufficientPrivilege) && !s.inTest {
			err = a.openForRole(ctx, tx, query, err)
		} else if a.usesGuardPool = hasStandby && !s.inTest && findServer(tx.conn) == nil; a.usesGuardPool && err == nil {
			err = a.confirm(ctx, got)
		}
		if keep = err == nil && got.name == "claimed"; keep && !s.inTest {
			if s.beginsLate.Store(isLate); isLate && tx.isOpen {
				err = tx.send(ctx, false, statement{text: tx.commands.rollback})
			}
		}
		return keep, err
	})
	return sent, err
}

// openForRole handles a claim that failed because the route's connection may not call the guard's SQL. That is normal
// in an application that gets its privileges only when the handler runs SET ROLE. If SET ROLE could give the
// connection access, openForRole claims the key again, through a connection from the guard's own pool. Otherwise it
// returns denied, the original error.
func (a *attempt) openForRole(ctx context.Context, tx *transaction, query statement, denied error) error {
	var schema string
	var hasRole bool
	inspect := statement{text: inspectRole, args: []any{a.route.guard.schema}, into: []any{&schema, &hasRole}}
	if err := tx.send(ctx, false, tx.listCall(append(tx.selectTenant(a.tenant), inspect)...)...); err != nil || !hasRole {
		return cmp.Or(err, denied)
	}
	a.schema, a.usesGuardPool, query.args[10] = schema, true, schema
	return a.call(ctx, a.route.guard.limitClaim(), query)
}

// confirm checks that the claim or the stored response has reached the synchronous standby. It is needed for a route
// whose driver is not pgx. If a commit's wait for the standby is cancelled, PostgreSQL reports success with a warning,
// and the guard can see that warning only through pgx.
//
// So confirm extends the claim, or repeats the replay, on the guard's own pgx pool. That call waits for the standby
// again, and this time the guard would see the warning.
func (a *attempt) confirm(ctx context.Context, got *outcome) (err error) {
	s, r := a.route, &a.request
	var again outcome
	var isHeld bool
	switch got.name {
	case "claimed":
		err = a.call(ctx, s.guard.limitClaim(), a.describeKey("extend_request", &isHeld, a.fence, s.lease.Seconds()))
	case "replay": // If the key has just expired, this call claims it, but only until the statement ends.
		err = a.call(ctx, s.guard.limitClaim(), statement{
			text: s.guard.statements["enter_in_schema"],
			args: []any{a.claim.Scope, r.key, r.target, r.hash[:], r.rawHash[:], s.lease.Seconds(), s.ttl.Seconds(), a.schema},
			into: again.targets(new(string), new(bool), new(string), new(bool)),
		})
	default:
		return nil
	}
	if !isHeld && again.name != "replay" {
		got.name = "conflict"
	}
	return err
}

func (a *attempt) reportFailure(ctx context.Context, err error) *outcome {
	err = a.route.guard.explainMissingSQL(err, func(query statement) error { return a.call(ctx, a.route.guard.limitClaim(), query) })
	switch {
	case isKeyLocked(err):
		return &outcome{name: "conflict"}
	case errors.Is(err, errPoolFull):
		slog.ErrorContext(ctx, "payonce: the connection pool is full, so the handler did not run", "error", err)
		return &outcome{name: "busy", cause: err}
	case isTransient(err):
		slog.ErrorContext(ctx, "payonce: the database is unavailable, so the handler did not run", "error", err)
		return &outcome{name: "unavailable", cause: err}
	}
	slog.ErrorContext(ctx, "payonce: the guard's setup is wrong, so the handler did not run", "error", err)
	return &outcome{name: "failed", cause: err}
}
