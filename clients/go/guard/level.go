package guard

import (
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
	// savepoint is empty if the nested transaction shares the guard's savepoint.
	savepoint string
}

// use runs one call of the handler, unless the transaction is over.
func (l *level) use(call func() error) error {
	l.tx.mu.Lock()
	defer l.tx.mu.Unlock()
	if l.tx.isOver() || l.ended && l.nested {
		return l.errDone
	}
	defer func() { l.tx.used = true }()
	return call()
}

// keepLocks replaces a ROLLBACK statement, which would unlock the key while the handler is still running.
func (l *level) keepLocks(text string) string {
	if rollbackStatement.MatchString(text) {
		return l.tx.commands.undo
	}
	return text
}

// nest begins a nested transaction. As the handler's first act, which is usual in GORM, it costs no round trip.
func (l *level) nest(ctx context.Context) (*level, error) {
	inner := &level{tx: l.tx, errDone: l.errDone, nested: true}
	err := l.use(func() error {
		if !l.tx.used && l.tx.commands.undo == undoHandler.text {
			return ctx.Err()
		}
		l.tx.savepoints++
		inner.savepoint = fmt.Sprint("payonce_", l.tx.savepoints)
		return l.tx.conn.exec(ctx, "SAVEPOINT "+inner.savepoint)
	})
	return inner, err
}

// end runs the level's first commit or rollback.
func (l *level) end(ctx context.Context, call func(context.Context) error) error {
	l.tx.mu.Lock()
	defer l.tx.mu.Unlock()
	if l.tx.isOver() || l.ended {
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
	switch {
	case l.savepoint != "":
		return l.tx.conn.exec(ctx, "ROLLBACK TO "+l.savepoint+"; RELEASE "+l.savepoint)
	case l.nested:
		return sendBatch(ctx, l.tx.conn, undoHandler, seal)
	}
	l.tx.closeResults()
	l.tx.rolledBack = true
	return l.tx.conn.exec(ctx, l.tx.commands.undo)
}
