package guard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"time"
)

// standIn replaces claimKey while guardtest.StandIn is on. It gives the handler a fake claim, and begins the route's
// transaction if there is one. It also clears a.request.key, so that the later steps store nothing and never call the
// guard's SQL.
func (a *attempt) standIn(ctx context.Context) *outcome {
	s, claim := a.route, &a.claim
	claim.DownstreamKey, claim.FirstAttemptAt, a.request.key = formatUUID(newToken()), time.Now(), ""
	if claim.Key != "" {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", claim.Scope, claim.Key))
		claim.DownstreamKey = formatUUID(sum[:])
	}
	if given := FromContext(ctx); given != nil && given.attempt == nil && a.request.target == contract.RunTarget { // from guardtest.WithClaim
		claim.Recovered, claim.DownstreamKey = given.Recovered, cmp.Or(given.DownstreamKey, claim.DownstreamKey)
		claim.FirstAttemptAt = cmp.Or(given.FirstAttemptAt, claim.FirstAttemptAt)
	}
	if s.connect == nil || s.ownsPool && s.guard.unusable != nil {
		return nil
	}
	conn, err := s.connectStandIn(ctx)
	if err != nil {
		return a.reportFailure(ctx, err)
	}
	if a.tx = newTransaction(conn, s.inTest); s.unusable != nil {
		a.tenant = ""
	}
	if err = a.tx.send(ctx, true, a.tx.listBegin(a.tenant)...); err != nil {
		a.tx.release(ctx)
		return a.reportFailure(ctx, err)
	}
	conn.lend(a.tx, claim)
	return nil
}

func (s *Route) connectStandIn(ctx context.Context) (connection, error) {
	if s.db != nil {
		tx := &lazyTx{db: s.db}
		return &standInConnection{sqlConnection: &sqlConnection{sqlQuerier: tx, db: s.db}, own: tx}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.limitPoolWait())
	defer cancel()
	conn, err := s.connect(ctx)
	if inTest, ok := conn.(*sqlConnection); ok {
		conn = &standInConnection{sqlConnection: inTest}
	}
	return conn, err
}

// standInConnection translates the guard's transaction commands into calls that every database/sql driver supports.
type standInConnection struct {
	*sqlConnection
	own *lazyTx // nil in a test's transaction
}

func (c *standInConnection) exec(ctx context.Context, text string) (err error) {
	if text == checkHealth {
		return nil
	}
	for command := range strings.SplitSeq(text, "; ") {
		switch command {
		case ownTransaction.begin, seal.text, unseal.text:
		case ownTransaction.commit:
			err = c.own.end((*sql.Tx).Commit)
		case ownTransaction.rollback:
			err = c.own.end((*sql.Tx).Rollback)
		default:
			err = c.sqlConnection.exec(ctx, command)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lazyTx is a transaction that begins only with its first statement, so a handler that runs no statement needs no
// database.
type lazyTx struct {
	db *sql.DB
	mu sync.Mutex
	tx *sql.Tx
}

func (t *lazyTx) begin(ctx context.Context) (tx *sql.Tx, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tx == nil {
		t.tx, err = t.db.BeginTx(context.WithoutCancel(ctx), nil)
	}
	return t.tx, err
}

func (t *lazyTx) end(call func(*sql.Tx) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx := t.tx
	if t.tx = nil; tx == nil {
		return nil
	}
	return call(tx)
}

func (t *lazyTx) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	tx, err := t.begin(ctx)
	if err != nil {
		return nil, err
	}
	return tx.ExecContext(ctx, query, args...)
}

func (t *lazyTx) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	tx, err := t.begin(ctx)
	if err != nil {
		return nil, err
	}
	return tx.QueryContext(ctx, query, args...)
}

func (t *lazyTx) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	tx, err := t.begin(ctx)
	if err != nil {
		return newFailedRow(ctx, err)
	}
	return tx.QueryRowContext(ctx, query, args...)
}

func (t *lazyTx) PrepareContext(ctx context.Context, query string) (*sql.Stmt, error) {
	tx, err := t.begin(ctx)
	if err != nil {
		return nil, err
	}
	return tx.PrepareContext(ctx, query)
}
