package guard

import (
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// boundaries are the commands that begin and end the guard's transactions. beginCall begins one for
// a call of the guard alone. undo discards the handler's writes, and keeps later ones from committing.
type boundaries struct{ begin, beginCall, commit, undo, rollback string }

var (
	ownTransaction = boundaries{
		begin: "BEGIN", beginCall: "BEGIN ISOLATION LEVEL READ COMMITTED", commit: "COMMIT", undo: "ROLLBACK AND CHAIN", rollback: "ROLLBACK",
	}
	// inTestTransaction never ends the outer transaction.
	inTestTransaction = boundaries{
		begin: "SAVEPOINT payonce_test", beginCall: "SAVEPOINT payonce_test", commit: "RELEASE payonce_test",
		undo: "ROLLBACK TO payonce_test", rollback: "ROLLBACK TO payonce_test; RELEASE payonce_test",
	}

	// The seal makes a COMMIT statement of the handler's own fail. Undoing the handler's writes
	// removes it, so unseal then fails and keeps the request from succeeding.
	seal   = statement{text: contract.Statements["seal"]}
	unseal = statement{text: contract.Statements["unseal"]}

	takesNoSnapshot   = regexp.MustCompile(`(?is)^(\s|--[^\n]*\n|/\*.*?\*/)*(LOCK|SET|SHOW)\b`)
	mayEndTransaction = regexp.MustCompile(`(?i)\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b`)
)

// transaction is the guard's side of a connection whose transaction it lends to a handler.
type transaction struct {
	conn     connection
	commands boundaries
	began    goroutine.Moment
	// searchPath is the tenant's, if the route has TenantSchema.
	searchPath string
	turns      turns

	mu sync.Mutex // guards the rest, which the handler's goroutines reach through a level
	// isOpen and isSealed describe the server's transaction, and hasWork means that the handler has a statement in it.
	isOpen, isSealed, hasWork bool
	// isExposed means that the handler can run statements that the guard does not see.
	isExposed bool
	// mayBeBusy means that the rows of a query of database/sql may still be open.
	mayBeBusy bool
	// isUndone means that the handler has run a ROLLBACK statement; rolledBack, that it has called Rollback.
	used, isUndone, rolledBack, detached bool
	savepoints, restarts                 int
	// openLevels ends the turn of each transaction that the handler has begun at the top level, and not ended.
	openLevels map[*level]func()
	// closers end the handler's results and statements, which would keep the connection.
	closers []func() error
}

func newTransaction(conn connection, inTest bool) *transaction {
	t := &transaction{conn: conn, commands: ownTransaction, began: goroutine.Now(), openLevels: map[*level]func(){}}
	if inTest { // The handler may write through the test's transaction.
		t.commands, t.isExposed, t.hasWork, t.used = inTestTransaction, true, true, true
	}
	return t
}

// send runs a batch, after which the connection has a sealed transaction or none.
func (t *transaction) send(ctx context.Context, staysOpen bool, batch ...statement) error {
	err := sendBatch(ctx, t.conn, batch...)
	t.isOpen, t.isSealed = staysOpen || err != nil, staysOpen
	return err
}

// command runs commands that the end of the handler's context must not interrupt.
func (t *transaction) command(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	return t.conn.exec(ctx, text)
}

// listBegin returns the statements that begin the handler's transaction.
func (t *transaction) listBegin(tenant string) []statement {
	return slices.Concat([]statement{{text: t.commands.begin}}, t.selectTenant(tenant), []statement{seal})
}

// listCall returns the statements that roll back what is open, and commit queries in a transaction of their own.
func (t *transaction) listCall(queries ...statement) (batch []statement) {
	if t.isOpen {
		batch = []statement{{text: t.commands.rollback}}
	}
	return slices.Concat(batch, []statement{{text: t.commands.beginCall}}, queries, []statement{{text: t.commands.commit}})
}

// prepareFor opens the transaction for a statement of the handler. The seal takes the snapshot, so it waits
// for the first statement that does so anyway. Until then, the handler may lock tables and set the isolation level.
func (t *transaction) prepareFor(ctx context.Context, text string) error {
	if t.isSealed && t.hasWork {
		return nil
	}
	var commands []string
	isEarly := takesNoSnapshot.MatchString(text) && !mayEndTransaction.MatchString(text)
	if t.isSealed && isEarly {
		commands, t.isOpen, t.isSealed = append(commands, t.commands.rollback), false, false
	}
	begins := !t.isOpen
	if begins {
		commands = append(append(commands, t.commands.begin), t.listSearchPath()...)
	}
	if !t.isSealed && !isEarly {
		commands = append(commands, seal.text)
	}
	t.isOpen, t.isSealed, t.hasWork = true, !isEarly, true
	if commands == nil {
		return nil
	}
	err := t.command(ctx, strings.Join(commands, "; "))
	if err != nil {
		t.isSealed, t.rolledBack = false, t.rolledBack || begins
	}
	return err
}

// restart discards the handler's writes. Its next statement is the first of a new transaction.
func (t *transaction) restart(ctx context.Context) error {
	t.restarts++
	if t.isOpen {
		if err := t.command(ctx, t.commands.rollback); err != nil {
			t.rolledBack = true
			return err
		}
	}
	t.isOpen, t.isSealed, t.hasWork, t.isUndone = false, false, false, false
	return t.sealIfExposed(ctx)
}

func (t *transaction) sealIfExposed(ctx context.Context) error {
	if t.isExposed {
		return t.prepareFor(ctx, "")
	}
	return nil
}

// detach takes the transaction back from the handler, and reports whether the handler used it.
// It waits for another goroutine's nested transaction, half of which must not commit.
func (t *transaction) detach(ctx context.Context) (used bool) {
	defer t.turns.takeLast(ctx)()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeResults()
	for _, endTurn := range t.openLevels {
		slog.WarnContext(ctx, "payonce: a nested transaction was neither committed nor rolled back; its writes share the request's result")
		endTurn()
	}
	t.detached, t.openLevels = true, nil
	return t.used
}

func (t *transaction) isDetached() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.detached
}

// isOver reports whether the handler can no longer use the transaction.
func (t *transaction) isOver() bool { return t.detached || t.rolledBack }

func (t *transaction) closeResults() {
	for _, closeResult := range t.closers {
		_ = closeResult()
	}
	t.closers = nil
}

// commit runs the last statements and commits, unless one fails.
func (t *transaction) commit(ctx context.Context, last ...statement) error {
	if t.rolledBack || t.isUndone {
		return pgx.ErrTxCommitRollback
	}
	if err := t.prepareFor(ctx, ""); err != nil {
		return err
	}
	return t.send(ctx, false, slices.Concat([]statement{unseal}, last, []statement{{text: t.commands.commit}})...)
}

// release rolls back what is open, and returns the connection.
func (t *transaction) release(ctx context.Context) {
	t.conn.release(!t.isOpen || t.conn.exec(ctx, t.commands.rollback) == nil)
}

// isHealthy reports whether the transaction is known to be free of errors.
func (t *transaction) isHealthy() bool {
	healthy := !t.isOpen
	_ = t.conn.withPgx(func(conn *pgx.Conn) error {
		healthy = healthy || !conn.IsClosed() && !conn.PgConn().IsBusy() && conn.PgConn().TxStatus() == 'T'
		return nil
	})
	return healthy
}
