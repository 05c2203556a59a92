package guard

import (
	"context"
	"database/sql"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/late"
)

// boundaries are the commands that begin and end the guard's transactions. beginCall begins a transaction that
// contains only a call of the guard's SQL. When the handler sends ROLLBACK, the guard runs undo instead. undo discards
// the writes but leaves a transaction open, so that the handler's later writes are not autocommitted.
type boundaries struct{ begin, beginCall, commit, undo, rollback string }

var (
	ownTransaction = boundaries{
		begin: "BEGIN", beginCall: "BEGIN ISOLATION LEVEL READ COMMITTED", commit: "COMMIT", undo: "ROLLBACK AND CHAIN", rollback: "ROLLBACK",
	}
	// inTestTransaction uses savepoints, so that it never ends the test's outer transaction.
	inTestTransaction = boundaries{
		begin: "SAVEPOINT payonce_test", beginCall: "SAVEPOINT payonce_test", commit: "RELEASE payonce_test",
		undo: "ROLLBACK TO payonce_test", rollback: "ROLLBACK TO payonce_test; RELEASE payonce_test",
	}

	// seal keeps the handler from committing: it declares a cursor that raises an error at COMMIT. The guard runs
	// unseal, which closes that cursor, just before its own COMMIT. If the handler has ended the transaction, the
	// cursor is gone. unseal then fails, so the guard cannot commit either.
	seal   = statement{text: contract.Statements["seal"]}
	unseal = statement{text: contract.Statements["unseal"]}

	takesNoSnapshot   = regexp.MustCompile(`(?is)^(\s|--[^\n]*\n|/\*.*?\*/)*(LOCK|SET|SHOW)\b`)
	mayEndTransaction = regexp.MustCompile(`(?i)\b(COMMIT|END|ROLLBACK|ABORT|PREPARE)\b`)
)

// transaction is the database transaction that the guard gives to a handler, with its connection and its state.
type transaction struct {
	conn     connection
	commands boundaries
	began    goroutine.Moment
	// searchPath is the tenant's search_path, if the route has TenantSchema.
	searchPath string
	turns      turns
	// hasRefused means that a statement came after detach, so a commit would keep only part of the work.
	hasRefused atomic.Bool
	// gate holds back late calls through a pool. It is nil if they must fail instead (see perform).
	gate *late.Gate

	mu sync.Mutex // protects the fields below, which several of the handler's goroutines may use
	// isOpen means that a transaction is open in PostgreSQL. isSealed means that the guard has blocked COMMIT by
	// running seal. hasWork means that the handler has run a statement in the transaction.
	isOpen, isSealed, hasWork bool
	// isExposed means that the handler can run statements that the guard does not see, for example through a prepared
	// statement or the raw connection.
	isExposed bool
	// mayBeBusy means that the handler has run a database/sql query whose rows may still be open.
	mayBeBusy bool
	// lentRows are the database/sql rows of goroutines other than the handler's own.
	lentRows []*sql.Rows
	// isUndone means that the handler has run a ROLLBACK statement. rolledBack means that it has called the Rollback
	// method.
	used, isUndone, rolledBack, detached bool
	savepoints, restarts                 int
	// hasLostWrites means that a nested rollback has undone writes that were not its own, so nothing may commit.
	hasLostWrites bool
	// While a nested transaction is open, the handler's other goroutines must wait (see turns). openLevels maps each
	// open nested transaction to the function that lets those goroutines continue. It includes only transactions that
	// are nested directly in the route's transaction.
	openLevels map[*level]func()
	// closers close the handler's open rows and prepared statements, which would otherwise block the release of the
	// connection.
	closers []func() error
}

func newTransaction(conn connection, inTest bool) *transaction {
	t := &transaction{conn: conn, commands: ownTransaction, began: goroutine.Now(), openLevels: map[*level]func(){}}
	if inTest { // The handler may write through the test's transaction.
		t.commands, t.isExposed, t.hasWork, t.used = inTestTransaction, true, true, true
	}
	return t
}

// send runs a batch of statements, and records the connection's new state. Pass true for staysOpen if the batch leaves
// a transaction open with COMMIT blocked (see seal). Pass false if it leaves no transaction open.
func (t *transaction) send(ctx context.Context, staysOpen bool, batch ...statement) error {
	err := sendBatch(ctx, t.conn, batch...)
	t.isOpen, t.isSealed = staysOpen || err != nil, staysOpen
	return err
}

// command runs SQL commands that must finish even if the handler's context is cancelled.
func (t *transaction) command(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	return t.conn.exec(ctx, text)
}

// listBegin returns the statements that begin the handler's transaction.
func (t *transaction) listBegin(tenant string) []statement {
	return slices.Concat([]statement{{text: t.commands.begin}}, t.selectTenant(tenant), []statement{seal})
}

// listCall returns statements that roll back any open transaction, and then run and commit queries in a new
// transaction.
func (t *transaction) listCall(queries ...statement) (batch []statement) {
	if t.isOpen {
		batch = []statement{{text: t.commands.rollback}}
	}
	return slices.Concat(batch, []statement{{text: t.commands.beginCall}}, queries, []statement{{text: t.commands.commit}})
}

// prepareFor runs before each statement of the handler. If necessary, it begins the transaction and runs seal, the
// statement that blocks COMMIT. seal also makes the transaction take its snapshot, and a handler may need to lock
// tables or set the isolation level first. So seal waits for the first statement that is not LOCK, SET or SHOW.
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

// restart discards the handler's writes. The handler's next statement runs in a new transaction.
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

// detach takes the transaction back from the handler, and reports whether the handler used it. If another goroutine
// still has a nested transaction open, detach first waits for it, so that half-finished work is not committed.
func (t *transaction) detach(ctx context.Context) (used bool) {
	defer t.turns.takeLast(ctx)()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awaitReaders()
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
	t.closers, t.lentRows = nil, nil
}

// commit runs the given statements and then commits. If a statement fails, nothing is committed.
func (t *transaction) commit(ctx context.Context, last ...statement) error {
	return t.sendUnsealed(ctx, false, append(last, statement{text: t.commands.commit})...)
}

// sendUnsealed is like send, but first removes the seal. It runs nothing if the handler has ended the transaction.
func (t *transaction) sendUnsealed(ctx context.Context, staysOpen bool, batch ...statement) error {
	if t.rolledBack || t.isUndone {
		return pgx.ErrTxCommitRollback
	}
	if t.hasLostWrites {
		return errLostWrites
	}
	if err := t.prepareFor(ctx, ""); err != nil {
		return err
	}
	return t.send(ctx, staysOpen, append([]statement{unseal}, batch...)...)
}

// release rolls back any open transaction, and returns the connection to its pool. If the rollback fails, the
// connection is discarded.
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
