package guard

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	defaultClaimTimeout = 2 * time.Second
	finishTimeout       = 10 * time.Second
	directKey           = "payonce.direct"

	claimLost, insufficientPrivilege, undefinedFunction, invalidSchema = "IK019", "42501", "42883", "3F000"
)

var tupleID = regexp.MustCompile(`\(\d+, ?\d+\)`)

func isTransient(err error) bool {
	if errors.As(err, new(setupError)) {
		return false
	}
	var state interface{ SQLState() string }
	return !errors.As(err, &state) || contract.Transient.MatchString(state.SQLState())
}

func hasState(err error, codes ...string) bool {
	var state interface{ SQLState() string }
	return errors.As(err, &state) && slices.Contains(codes, state.SQLState())
}

// isKeyLocked reports whether err is a lock timeout on the key's row, and not on the whole table. Only the error for a
// row has a tuple ID in its context.
func isKeyLocked(err error) bool {
	var state *pgconn.PgError
	return errors.As(err, &state) && state.Code == "55P03" && tupleID.MatchString(state.Where)
}

func retry(ctx context.Context, timeout time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for pause := 2 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		err := try(ctx)
		if err == nil || !isTransient(err) || isKeyLocked(err) || errors.Is(err, errUnconfirmed) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
		}
	}
}

type row interface{ Scan(into ...any) error }

type queryFunc func(ctx context.Context, statement string, args ...any) row

// queryPgx returns a function that runs a query in db. On a direct connection it uses prepared statements. Behind a
// pooler it sends unnamed statements in one round trip, which is safe with any PgBouncer.
func queryPgx(db pgx.Tx) queryFunc {
	return func(ctx context.Context, statement string, args ...any) row {
		mode := pgx.QueryExecModeExec
		if mayPrepare(ctx, db.Conn()) {
			mode = pgx.QueryExecModeCacheStatement
		}
		return db.QueryRow(ctx, statement, append([]any{mode}, args...)...)
	}
}

// mayPrepare reports whether the guard may use prepared statements on conn, and caches the answer for the connection.
// It returns false if the application has turned off pgx's statement cache, or if conn goes through a pooler. A pooler
// gives the client a fake process ID, so mayPrepare detects one by comparing that ID with pg_backend_pid().
func mayPrepare(ctx context.Context, conn *pgx.Conn) bool {
	if conn == nil {
		return false
	}
	direct, known := conn.PgConn().CustomData()[directKey].(bool)
	if !known {
		var backend int64
		if conn.QueryRow(ctx, "SELECT pg_catalog.pg_backend_pid()", pgx.QueryExecModeExec).Scan(&backend) != nil {
			return false // The connection is broken, so the caller's statement will report the error.
		}
		config := conn.Config()
		direct = backend == int64(conn.PgConn().PID()) &&
			config.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement && config.StatementCacheCapacity > 0
		conn.PgConn().CustomData()[directKey] = direct
	}
	return direct
}

// call runs and commits one statement on the guard's own pool, and retries after transient errors. It returns how many
// times the statement was sent, without the tries that a read-only host refused.
func (g *Guard) call(ctx context.Context, timeout time.Duration, query statement) (sent int, err error) {
	if g.unusable != nil {
		return 0, g.unusable
	}
	var wasTried bool
	err = retry(ctx, timeout, func(ctx context.Context) error {
		conn, err := acquire(ctx, g.claims)
		if wasTried && errors.Is(err, errPoolFull) {
			return ctx.Err() // An earlier try used up the time, so report a timeout and not a full pool.
		}
		if err != nil {
			return err
		}
		defer conn.Release()
		wasTried = true
		if err = sendPipeline(ctx, conn.Conn(), []statement{query}); !hasState(err, readOnly) {
			sent++
		}
		if conn.Conn().IsClosed() && ctx.Err() == nil {
			g.claims.Reset() // The idle connections probably were lost too, and the pool does not ping them.
		}
		return err
	})
	return sent, err
}

// call works like Guard.call, but uses the pool on which this attempt claimed its key.
func (a *attempt) call(ctx context.Context, timeout time.Duration, query statement) error {
	s := a.route
	if s.connect == nil || a.usesGuardPool {
		_, err := s.guard.call(ctx, timeout, query)
		return err
	}
	return retry(ctx, timeout, func(ctx context.Context) error {
		conn, err := s.connect(ctx)
		if err != nil {
			return err
		}
		tx := newTransaction(conn, s.inTest)
		defer tx.release(ctx)
		return tx.send(ctx, false, tx.listCall(query)...)
	})
}

// describeKey builds a call of the named guard function, with the attempt's scope and key as its first arguments.
func (a *attempt) describeKey(name string, ok *bool, more ...any) statement {
	return statement{text: a.route.guard.statements[name], args: append([]any{a.claim.Scope, a.request.key}, more...), into: []any{ok}}
}

func (a *attempt) tryCall(ctx context.Context, timeout time.Duration, name string, more ...any) {
	isSilent := func(err error) bool { return errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, errPoolFull) }
	// Split a long wait into several tries. Otherwise dead connections could fill the pool for all that time.
	if err := retry(ctx, timeout, func(ctx context.Context) error {
		g := a.route.guard
		err := catchPanic(func() error {
			return a.call(ctx, max(finishTimeout, g.limitClaim()), a.describeKey(name, new(bool), more...))
		})
		if isSilent(err) && ctx.Err() == nil && g.unusable == nil {
			g.claims.Reset()
		}
		return err
	}); err != nil {
		slog.WarnContext(ctx, "payonce: could not update an idempotency key", "statement", name, "error", err)
		if isSilent(err) {
			a.route.guard.followPrimary() //nolint:contextcheck // The next renewal must not take another dead connection.
		}
	}
}
