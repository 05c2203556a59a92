package guard

import (
	"context"
	"errors"
	"sync"

	"github.com/jackc/pgx/v5"
)

// boundaries are the commands that begin and end the guard's transaction.
// undo discards the handler's writes, after which rollback must still work.
type boundaries struct{ begin, commit, undo, rollback string }

var (
	ownTransaction = boundaries{begin: "BEGIN", commit: "COMMIT", undo: "ROLLBACK", rollback: "ROLLBACK"}
	// inTestTransaction never ends the outer transaction.
	inTestTransaction = boundaries{
		begin: "SAVEPOINT payonce_test", commit: "RELEASE payonce_test",
		undo: "ROLLBACK TO payonce_test", rollback: "ROLLBACK TO payonce_test; RELEASE payonce_test",
	}

	// The seal makes a COMMIT statement of the handler's own fail. Undoing the handler's writes
	// removes it, so unseal then fails and keeps the request from succeeding.
	seal   = statement{text: contract.Statements["seal"]}
	unseal = statement{text: contract.Statements["unseal"]}

	// The key's locks are taken before this savepoint, so they outlast a rollback to it.
	markHandler = statement{text: "SAVEPOINT payonce_handler"}
	undoHandler = statement{text: "ROLLBACK TO payonce_handler"}
)

// transaction is the guard's side of a transaction that it lends to a handler.
type transaction struct {
	conn      connection
	commands  boundaries
	inTest    bool
	committed bool

	mu sync.Mutex // guards the rest, which the handler's goroutines reach through a level
	// rolledBack means that the handler has asked for a rollback, even if that failed.
	used, rolledBack, detached bool
	savepoints                 int
	// closers end the handler's results and statements, which would keep the connection.
	closers []func() error
}

// beginTransaction takes over conn, and releases it on failure. After setup, enter, unless it is nil, locks a key for the transaction.
func beginTransaction(ctx context.Context, conn connection, inTest bool, setup []statement, enter *statement) (*transaction, error) {
	t := &transaction{conn: conn, commands: ownTransaction, inTest: inTest}
	if inTest { // The handler may write through the test's transaction, which the guard cannot observe.
		t.commands, t.used = inTestTransaction, true
	}
	batch := append([]statement{{text: t.commands.begin}}, setup...)
	if enter != nil {
		batch, t.commands.undo = append(batch, *enter, markHandler), undoHandler.text
	}
	if err := sendBatch(ctx, conn, append(batch, seal)...); err != nil {
		t.release(ctx)
		return nil, err
	}
	return t, nil
}

// attach hands the transaction to the handler.
func (t *transaction) attach(claim *Claim) { t.conn.lend(t, claim) }

// detach takes it back, and reports whether the handler used it.
func (t *transaction) detach() (used bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeResults()
	t.detached = true
	return t.used
}

// isOver reports whether the handler can no longer use the transaction.
func (t *transaction) isOver() bool { return t.detached || t.rolledBack }

func (t *transaction) closeResults() {
	for _, closeResult := range t.closers {
		_ = closeResult()
	}
	t.closers = nil
}

// commit runs the last statements and commits unless one fails. It returns errUnconfirmed after a commit that a
// standby may lack. Only pgx shows the warning about that, so with a standby every other driver gets this error.
func (t *transaction) commit(ctx context.Context, hasStandby bool, last ...statement) (err error) {
	if t.rolledBack {
		return pgx.ErrTxCommitRollback
	}
	hasStandby = hasStandby && !t.inTest
	isPgx := !errors.Is(t.conn.withPgx(takeWarning), errOtherDriver) // This also drops any earlier warning.
	if !hasStandby || !isPgx {
		err = sendBatch(ctx, t.conn, append(last, statement{text: t.commands.commit})...)
	} else if err = sendBatch(ctx, t.conn, last...); err == nil {
		err = t.conn.withPgx(func(conn *pgx.Conn) error { return commitWithNotices(ctx, conn.PgConn()) })
	}
	t.committed = err == nil
	switch {
	case err != nil:
		return err
	case isPgx:
		return t.conn.withPgx(takeWarning)
	case hasStandby:
		return errUnconfirmed
	}
	return nil
}

// commitWithoutHandler discards the handler's writes, and commits one statement while the key is still locked.
func (t *transaction) commitWithoutHandler(ctx context.Context, hasStandby bool, last statement) error {
	t.rolledBack = false
	return t.commit(ctx, hasStandby, undoHandler, last)
}

// release rolls back unless the transaction has committed, and returns the connection.
func (t *transaction) release(ctx context.Context) {
	t.conn.release(t.committed || t.conn.exec(ctx, t.commands.rollback) == nil)
}

// isHealthy reports whether the transaction is known to be open and free of errors.
func (t *transaction) isHealthy() (healthy bool) {
	_ = t.conn.withPgx(func(conn *pgx.Conn) error {
		healthy = !conn.IsClosed() && !conn.PgConn().IsBusy() && conn.PgConn().TxStatus() == 'T'
		return nil
	})
	return healthy
}
