package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// checkHealth is SQL that fails only in an aborted transaction, and otherwise has no effect. If the handler commits a
// nested transaction after an SQL error, that commit must fail. Normally the commit runs RELEASE SAVEPOINT, which
// fails by itself. For a nested transaction that has no savepoint, the guard runs checkHealth instead.
const checkHealth = "SAVEPOINT payonce_check; RELEASE payonce_check"

var (
	rollbackStatement = regexp.MustCompile(`(?i)^\s*(ROLLBACK|ABORT)(\s+(WORK|TRANSACTION))?[\s;]*$`)
	writeStatement    = regexp.MustCompile(`(?is)\b(INSERT|DELETE|MERGE|CALL|TRUNCATE|UPDATE\b.*\bSET)\b`)
)

var errOuterTransaction = errors.New("payonce: the function of Run cannot use a transaction that began before it, " +
	"whose rollback would lose rows that the stored result reports; use the function's own context and claim")

var errLostWrites = fmt.Errorf("%w: the rollback of a nested transaction also undid a write that ran beside it; "+
	"move that write after the rollback, or outside the route's transaction", pgx.ErrTxCommitRollback)

// level is one nesting level of the handler's transaction: either the route's transaction itself, or a transaction
// nested in it. Each pgxTx and SQLTx wraps a level.
type level struct {
	tx *transaction
	// errDone is the error to return once the transaction has ended: pgx.ErrTxClosed or sql.ErrTxDone.
	errDone       error
	nested, ended bool
	// savepoint is the name of a nested transaction's savepoint. It is empty if this level began before the handler's
	// first statement. There is then no earlier work to keep, so a rollback simply restarts the whole transaction.
	savepoint string
	// tx.restarts counts how often the whole transaction was rolled back to start again. This field is a copy of that
	// count from when this level began. If the count has grown since, a nested level without a savepoint has ended (see
	// isOver).
	restarts int
	// wasSealed is the value of tx.isSealed when the savepoint was set. The seal is a cursor that makes the handler's
	// COMMIT fail. Rolling back to the savepoint removes a seal that was set after the savepoint, so undoWrites
	// restores tx.isSealed from this field.
	wasSealed bool
	// parent is the level in which this one began. root is the outermost nested transaction that contains this level,
	// and may be this level itself.
	parent, root *level
	// otherWrites counts the writes that code outside this root has made while it was open. earlierWrites is the root's
	// count from when this level began.
	otherWrites, earlierWrites int
}

// use runs one database call of the handler, unless the transaction has ended. text is the call's SQL, or "" if that is
// not known.
func (l *level) use(ctx context.Context, text string, call func() error) error {
	if goroutine.IsInJobSince(l.tx.began) {
		return errOuterTransaction
	}
	l.tx.mu.Lock()
	if !l.nested && len(l.tx.openLevels) > 0 { // Wait, so that this statement does not run inside another goroutine's savepoint.
		l.tx.mu.Unlock()
		defer l.tx.turns.take(ctx)()
		l.tx.mu.Lock()
	}
	defer l.tx.mu.Unlock()
	if l.isOver() {
		return l.refuse(ctx)
	}
	if err := l.awaitResults(ctx); err != nil {
		return err
	}
	l.tx.used = true
	for open := range l.tx.openLevels {
		if open != l.root && (text == "" || writeStatement.MatchString(text)) {
			open.otherWrites++
		}
	}
	if err := l.tx.prepareFor(ctx, text); err != nil {
		return err
	}
	return call()
}

func (l *level) refuse(ctx context.Context) error {
	if l.tx.detached && !l.tx.gate.Divert(ctx) {
		l.tx.hasRefused.Store(true)
		slog.WarnContext(ctx, "payonce: a statement failed because its request has ended; "+
			"run background work through guard.WrapPool or guardgorm.Join; "+
			"with TenantSchema, use guardgorm.Outside and name the schema")
	}
	return l.errDone
}

// awaitResults waits until no query's rows are open on the connection, because another goroutine may still be reading
// them. If the caller itself has left the rows open, nobody will close them. awaitResults therefore times out with an
// error, where database/sql would hang forever.
func (l *level) awaitResults(ctx context.Context) error {
	if !l.tx.mayBeBusy {
		return nil
	}
	return retry(ctx, defaultClaimTimeout, func(context.Context) (err error) {
		_ = l.tx.conn.withPgx(func(conn *pgx.Conn) error {
			if l.tx.mayBeBusy = conn.PgConn().IsBusy(); l.tx.mayBeBusy {
				err = errors.New("the route's transaction is one connection, so close the rows of a query before the next statement")
			}
			return nil
		})
		return err
	})
}

func (l *level) isOver() bool {
	return l.tx.isOver() || l.nested && (l.ended || l.savepoint == "" && l.restarts != l.tx.restarts)
}

// interceptRollback returns the SQL to run in place of text. It replaces the handler's ROLLBACK with a statement that
// discards the writes but leaves a transaction open. After a real ROLLBACK, each later write would commit by itself.
func (l *level) interceptRollback(text string) string {
	if !rollbackStatement.MatchString(text) {
		return text
	}
	l.tx.isUndone, l.tx.isSealed = true, false
	return l.tx.commands.undo
}

// nest begins a nested transaction. All of the handler's goroutines share one connection. So while one goroutine has a
// nested transaction open, the others wait before they use the route's transaction (see turns).
// If isolation is not "", nest also sets that isolation level. PostgreSQL rejects a change of level after the
// transaction's first query.
func (l *level) nest(ctx context.Context, isolation string) (*level, error) {
	endTurn := func() {}
	if !l.nested {
		endTurn = l.tx.turns.take(ctx)
	}
	inner, err := l.addLevel(ctx, endTurn)
	if err != nil {
		endTurn()
		return nil, err
	}
	if text := "SET TRANSACTION ISOLATION LEVEL " + isolation; isolation != "" {
		if err = inner.use(ctx, text, func() error { return l.tx.conn.exec(ctx, text) }); err != nil {
			slog.ErrorContext(ctx, "payonce: the route's transaction has one isolation level; set it first, or on the connection", "error", err)
			return nil, errors.Join(err, inner.end(ctx, inner.undoWrites))
		}
	}
	return inner, nil
}

// addLevel creates a nested level. It skips the savepoint if the handler has not run a statement yet, which is the
// usual case with GORM.
func (l *level) addLevel(ctx context.Context, endTurn func()) (inner *level, err error) {
	t := l.tx
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.isOver() {
		return nil, l.refuse(ctx)
	}
	inner, t.used = &level{tx: t, errDone: l.errDone, nested: true, restarts: t.restarts, wasSealed: t.isSealed}, true
	inner.parent, inner.root = l, cmp.Or(l.root, inner)
	inner.earlierWrites = inner.root.otherWrites
	if err = cmp.Or(ctx.Err(), l.awaitResults(ctx)); err == nil && t.hasWork {
		t.savepoints++
		inner.savepoint = fmt.Sprint("payonce_", t.savepoints)
		err = t.conn.exec(ctx, "SAVEPOINT "+inner.savepoint)
	}
	if err == nil && !l.nested {
		t.openLevels[inner] = endTurn
	}
	return inner, err
}

// end runs call, which commits or rolls back the level. If the level has already ended, it returns errDone instead.
func (l *level) end(ctx context.Context, call func(context.Context) error) error {
	l.tx.mu.Lock()
	defer l.tx.mu.Unlock()
	if endTurn := l.tx.openLevels[l]; endTurn != nil {
		delete(l.tx.openLevels, l)
		defer endTurn()
	}
	if l.isOver() || l.ended {
		return l.errDone
	}
	l.ended = true
	return call(ctx)
}

// keepWrites handles the handler's Commit: the level's writes stay in the transaction, which the guard commits later.
func (l *level) keepWrites(ctx context.Context) error {
	switch {
	case l.savepoint != "":
		return l.tx.command(ctx, "RELEASE "+l.savepoint)
	case l.nested && !l.tx.isHealthy():
		return l.tx.command(ctx, checkHealth)
	}
	return nil
}

func (l *level) undoWrites(ctx context.Context) error {
	l.tx.hasLostWrites = l.tx.hasLostWrites || l.nested && l.root.otherWrites > l.earlierWrites
	if l.savepoint != "" {
		l.tx.isSealed = l.wasSealed
		return cmp.Or(l.tx.command(ctx, "ROLLBACK TO "+l.savepoint+"; RELEASE "+l.savepoint), l.tx.sealIfExposed(ctx))
	}
	if !l.nested {
		l.tx.closeResults()
		l.tx.rolledBack = true
	}
	for outer := l.parent; outer != nil; outer = outer.parent { // They had no work yet, so they go on.
		outer.restarts++
	}
	return l.tx.restart(ctx)
}

// reportLateCommit logs a warning if the handler commits a nested transaction whose context has already ended. Without
// the guard, the driver would have rolled that transaction back. The guard lets the commit succeed instead. A rollback
// would fail the request, and the client's retry could then call a provider again.
func reportLateCommit(ctx context.Context, ended error) {
	if ended != nil {
		slog.WarnContext(ctx, "payonce: a nested transaction keeps its writes although its context has ended", "error", ended)
	}
}
