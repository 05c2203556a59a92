package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	claimTimeout   = 2 * time.Second
	finishTimeout  = 10 * time.Second
	unconfirmedKey = "payonce.unconfirmed"
)

var (
	errUnconfirmed = errors.New("the wait for a synchronous standby was cancelled, so a failover may lose the commit")
	errManaged     = errors.New("the guard commits this transaction")
	tupleID        = regexp.MustCompile(`\(\d+, ?\d+\)`)
)

// OnNotice detects a cancelled wait for a synchronous standby. New sets it; the pool of
// a Legacy needs it as ConnConfig.OnNotice.
func OnNotice(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if slices.Contains(contract.StandbyWarnings, notice.Routine) {
		conn.CustomData()[unconfirmedKey] = true
	}
}

func confirmCommit(conn *pgxpool.Conn, commit func() error) error {
	data := conn.Conn().PgConn().CustomData()
	delete(data, unconfirmedKey)
	if err := commit(); err != nil || data[unconfirmedKey] == nil {
		return err
	}
	return errUnconfirmed
}

func isTransient(err error) bool {
	var state *pgconn.PgError
	return !errors.As(err, &state) || contract.Transient.MatchString(state.Code)
}

// isKeyLocked tells a lock timeout on a row, whose context has a tuple ID, from one on the table.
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

type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// query sends an unnamed statement in one round trip, which is safe behind any PgBouncer.
func (g *Guard) query(ctx context.Context, db querier, name string, args ...any) pgx.Row {
	return db.QueryRow(ctx, g.statements[name], append([]any{pgx.QueryExecModeExec}, args...)...)
}

// call runs and commits one statement, and returns how often it was sent.
func (g *Guard) call(ctx context.Context, timeout time.Duration, name string, args []any, into ...any) (sent int, err error) {
	err = retry(ctx, timeout, func(ctx context.Context) error {
		return g.claims.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			sent++
			return confirmCommit(conn, func() error { return g.query(ctx, conn, name, args...).Scan(into...) })
		})
	})
	return sent, err
}

func (g *Guard) tryCall(ctx context.Context, timeout time.Duration, name string, args ...any) {
	if _, err := g.call(ctx, timeout, name, args, new(bool)); err != nil {
		slog.WarnContext(ctx, "payonce: could not "+name+" an idempotency key", "error", err)
	}
}

// transaction is a pgx.Tx that only the guard can commit.
type transaction struct {
	pgx.Tx
	conn *pgxpool.Conn
}

func (g *Guard) begin(ctx context.Context, timeout time.Duration) (tx *transaction, err error) {
	err = retry(ctx, timeout, func(ctx context.Context) error {
		conn, err := g.transactions.Acquire(ctx)
		if err != nil {
			return err
		}
		begun, err := conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: "BEGIN; " + g.statements["seal"]})
		if err != nil {
			conn.Release()
			return err
		}
		tx = &transaction{Tx: begun, conn: conn}
		return nil
	})
	return tx, err
}

func (*transaction) Commit(context.Context) error { return errManaged }

// unseal takes the transaction back from the application. It fails if that has ended it.
func (t *transaction) unseal(ctx context.Context) error {
	if _, err := t.Exec(ctx, contract.Statements["unseal"]); err != nil {
		return fmt.Errorf("the transaction failed or was ended early; leave Commit and Rollback to the guard: %w", err)
	}
	return nil
}

func (t *transaction) confirm(ctx context.Context) error {
	return confirmCommit(t.conn, func() error { return t.Tx.Commit(ctx) })
}

func (t *transaction) close(ctx context.Context) {
	_ = t.Rollback(ctx) // on failure pgx closes the connection
	t.conn.Release()
}
