package guard

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
)

// checkHealth fails whenever the release of a savepoint would.
const checkHealth = "SAVEPOINT payonce_check; RELEASE payonce_check"

var rollbackStatement = regexp.MustCompile(`(?i)^\s*(ROLLBACK|ABORT)(\s+(WORK|TRANSACTION))?[\s;]*$`)

// level is the handler's side of a transaction, or of a transaction that is nested in it.
type level struct {
	tx *transaction
	// errDone is the data layer's error for a transaction that has ended.
	errDone       error
	nested, ended bool
	// savepoint is empty if the level shares the top level, which had this many restarts then.
	savepoint string
	restarts  int
	// wasSealed means that the seal is older than the savepoint.
	wasSealed bool
}

// use runs one call of the handler, unless the transaction is over. text is its statement, or "" if that is not known.
func (l *level) use(ctx context.Context, text string, call func() error) error {
	l.tx.mu.Lock()
	defer l.tx.mu.Unlock()
	if l.isOver() {
		return l.errDone
	}
	l.tx.used = true
	if err := l.tx.prepareFor(ctx, text); err != nil {
		return err
	}
	return call()
}

func (l *level) isOver() bool {
	return l.tx.isOver() || l.nested && (l.ended || l.savepoint == "" && l.restarts != l.tx.restarts)
}

// interceptRollback replaces a ROLLBACK statement, after which each write would commit by itself.
func (l *level) interceptRollback(text string) string {
	if !rollbackStatement.MatchString(text) {
		return text
	}
	l.tx.isUndone, l.tx.isSealed = true, false
	return l.tx.commands.undo
}

// nest begins a nested transaction. Before the handler's first statement, which is usual in GORM, it needs no savepoint.
func (l *level) nest(ctx context.Context) (*level, error) {
	t := l.tx
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.isOver() {
		return nil, l.errDone
	}
	inner := &level{tx: t, errDone: l.errDone, nested: true, restarts: t.restarts, wasSealed: t.isSealed}
	if t.used = true; !t.hasWork {
		return inner, ctx.Err()
	}
	t.savepoints++
	inner.savepoint = fmt.Sprint("payonce_", t.savepoints)
	return inner, t.conn.exec(ctx, "SAVEPOINT "+inner.savepoint)
}

// end runs the level's first commit or rollback.
func (l *level) end(ctx context.Context, call func(context.Context) error) error {
	l.tx.mu.Lock()
	defer l.tx.mu.Unlock()
	if l.isOver() || l.ended {
		return l.errDone
	}
	l.ended = true
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	return call(ctx)
}

// keepWrites leaves the level's writes to the guard's commit.
func (l *level) keepWrites(ctx context.Context) error {
	switch {
	case l.savepoint != "":
		return l.tx.conn.exec(ctx, "RELEASE "+l.savepoint)
	case l.nested && !l.tx.isHealthy():
		return l.tx.conn.exec(ctx, checkHealth)
	}
	return nil
}

func (l *level) undoWrites(ctx context.Context) error {
	if l.savepoint != "" {
		l.tx.isSealed = l.wasSealed
		return cmp.Or(l.tx.conn.exec(ctx, "ROLLBACK TO "+l.savepoint+"; RELEASE "+l.savepoint), l.tx.sealIfExposed(ctx))
	}
	if !l.nested {
		l.tx.closeResults()
		l.tx.rolledBack = true
	}
	return l.tx.restart(ctx)
}
