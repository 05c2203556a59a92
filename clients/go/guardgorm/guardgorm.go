// Package guardgorm runs a handler's GORM statements in the route's transaction. Their writes then commit together
// with the stored response.
//
//	guarded := guardgin.Middleware(g, userID, guardgorm.Join(db))
//	db.WithContext(c).Create(&order) // in the handler
package guardgorm

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/late"
)

// Join is guard.JoinDB for GORM. Call it at startup, with the result of gorm.Open. A test may pass the result of
// db.Begin instead, and Join then works like guard.JoinTestSQL.
//
// A statement runs in the route's transaction if you give it the request's context with db.WithContext. GORM's own
// transactions become savepoints. These statements run outside the transaction, and cannot see its rows:
//   - A statement without the request's context.
//   - A statement inside db.Connection.
//   - A statement inside session.Transaction or session.Begin, if you created the session before calling Join.
//
// If the handler's goroutine runs such a statement, the guard logs the file and line of the call.
//
// After the handler has returned, a statement with its context waits for the commit, and then runs on the pool. It
// fails after a rollback, and on a route with guard.TenantSchema.
func Join(db *gorm.DB) guard.Option { return join(db, false) }

// JoinAll is Join for code that does not pass the request's context to every statement. Whatever the
// handler's goroutine runs on db is part of the route's transaction too. Other goroutines need the context.
func JoinAll(db *gorm.DB) guard.Option { return join(db, true) }

type outsideKey struct{}

// Outside returns a context whose statements run outside the route's transaction. Use it for a write that must survive
// a rollback, such as an audit record. If a retry runs the handler again, it repeats those statements.
func Outside(ctx context.Context) context.Context { return context.WithValue(ctx, outsideKey{}, true) }

func join(db *gorm.DB, joinsAll bool) guard.Option {
	if db == nil {
		return guard.JoinDB(nil)
	}
	pool := db.Statement.ConnPool
	if prepared, ok := pool.(*gorm.PreparedStmtTX); ok {
		pool = prepared.Tx
	}
	if tx, ok := pool.(*sql.Tx); ok {
		return guard.JoinTestSQL(tx)
	}
	base, err := db.DB()
	if err == nil {
		err = db.Use(&router{ConnPool: db.ConnPool, base: base})
	}
	if err != nil && !errors.Is(err, gorm.ErrRegistered) {
		panic("payonce: cannot join GORM: " + err.Error())
	}
	return func(route *guard.Route) {
		guard.JoinDB(base)(route)
		route.Surround(func(claim *guard.Claim, run func()) { watchHandler(claim, joinsAll, run) })
	}
}

// Hold is Claim.Hold for a GORM transaction.
func Hold(tx *gorm.DB, claim *guard.Claim) error {
	inner, err := findTransaction(tx)
	if err != nil {
		return err
	}
	return claim.HoldSQL(tx.Statement.Context, inner)
}

// OnceIn is Guard.OnceIn for a GORM transaction.
func OnceIn(tx *gorm.DB, g *guard.Guard, scope, key string, ttl time.Duration) (first bool, err error) {
	inner, err := findTransaction(tx)
	if err != nil {
		return false, err
	}
	return g.OnceInSQL(tx.Statement.Context, inner, scope, key, ttl)
}

func findTransaction(tx *gorm.DB) (guard.SQLTransaction, error) {
	pool := findPool(tx)
	if r, ok := pool.(*router); ok {
		if joined := r.findJoined(tx.Statement.Context); joined != nil {
			return joined, nil
		}
	}
	if inner, ok := pool.(guard.SQLTransaction); ok {
		return inner, nil
	}
	return nil, errors.Join(tx.Error, errors.New("this call needs a transaction: use it inside db.Transaction"))
}

// findPool returns the gorm.ConnPool on which a statement should run. Normally a session's ConnPool is this package's
// router plugin, which forwards statements to the current request's transaction. Two kinds of session would bypass that
// transaction. For them, findPool returns the router instead, or the savepoint of their nested transaction:
//   - A session that was created before Join.
//   - A session with PrepareStmt, whose cached statements are tied to the underlying pool.
func findPool(db *gorm.DB) gorm.ConnPool {
	pool := db.Statement.ConnPool
	r, ok := db.Plugins[pluginName].(*router)
	if ok && pool != gorm.ConnPool(r) && r.isViewOfPool(pool) && r.findJoined(db.Statement.Context) != nil {
		return r
	}
	if cache, ok := pool.(*gorm.PreparedStmtTX); ok {
		if nested, ok := cache.Tx.(*savepoint); ok {
			return nested
		}
	}
	return pool
}

const pluginName = "payonce"

// router is a GORM plugin and pool that sends each statement to the transaction of its context, if there is one.
type router struct {
	gorm.ConnPool
	base  *sql.DB
	alarm late.Alarm
}

func (*router) Name() string { return pluginName }

func (r *router) Initialize(db *gorm.DB) error {
	db.ConnPool, db.Statement.ConnPool = r, r
	route := func(db *gorm.DB) { db.Statement.ConnPool = findPool(db) }
	const name, check = "payonce:join", "payonce:check"
	on := db.Callback()
	return errors.Join(
		on.Create().Before("*").Register(name, route), on.Update().Before("*").Register(name, route),
		on.Delete().Before("*").Register(name, route), on.Query().Before("*").Register(name, route),
		on.Row().Before("*").Register(name, route), on.Raw().Before("*").Register(name, route),
		on.Create().Before("gorm:create").Register(check, r.checkPool), on.Update().Before("gorm:update").Register(check, r.checkPool),
		on.Delete().Before("gorm:delete").Register(check, r.checkPool), on.Query().Before("gorm:query").Register(check, r.checkPool),
		on.Row().Before("gorm:row").Register(check, r.checkPool), on.Raw().Before("gorm:raw").Register(check, r.checkPool))
}

func (r *router) isViewOfPool(pool gorm.ConnPool) bool {
	if cache, ok := pool.(*gorm.PreparedStmtDB); ok {
		return r.isViewOfPool(cache.ConnPool)
	}
	return pool == gorm.ConnPool(r) || pool == gorm.ConnPool(r.base)
}

// checkPool logs a handler's statement that is about to run on a separate connection, outside the route's transaction.
func (r *router) checkPool(db *gorm.DB) {
	switch db.Statement.ConnPool.(type) {
	case *router, *savepoint:
	default:
		if db.Error != nil || db.DryRun {
			return
		}
		if tx := r.findJoined(db.Statement.Context); tx != nil && !tx.HasEnded() {
			reportStatement("on a connection of its own", "call guardgorm.Join before deriving sessions, avoid db.Connection, or use guardgorm.Outside")
		}
	}
}

func (r *router) GetDBConn() (*sql.DB, error) { return r.base, nil }

func (r *router) isFull() bool {
	stats := r.base.Stats()
	return stats.MaxOpenConnections > 0 && stats.InUse >= stats.MaxOpenConnections
}

func (r *router) findJoined(ctx context.Context) *guard.SQLTx {
	if ctx.Value(outsideKey{}) != nil {
		return nil
	}
	if claim := guard.FromContext(ctx); claim != nil && claim.SQL != nil && claim.SQL.DB() == r.base {
		return claim.SQL
	}
	running := findHandler(r.base)
	switch {
	case running == nil:
		return nil
	case running.joinsAll:
		return running.tx
	}
	reportStatement("without the request's context", "use db.WithContext, guardgorm.JoinAll or guardgorm.Outside")
	return nil
}

// choose returns the transaction, connection or pool on which to run one database call. The caller must run end() as
// soon as the call returns. If choose borrowed a connection, end() releases it in the background, once the call's rows
// are closed or its transaction is over.
func (r *router) choose(ctx context.Context) (target gorm.ConnPool, end func()) {
	if tx := r.findJoined(ctx); tx != nil {
		return tx, func() {}
	}
	if goroutine.ListMarks[*guard.Claim]() == nil || !r.isViewOfPool(r.ConnPool) {
		return r.ConnPool, func() {}
	}
	// The call could block on a lock of its own request's transaction, so it gets a connection that the guard watches
	// for that deadlock.
	conn, err := r.base.Conn(ctx)
	if err != nil {
		return r.ConnPool, func() {} // Let the call try the pool and report the error itself.
	}
	stop := guard.WatchConn(ctx, conn)
	return conn, func() {
		go func() {
			defer stop()
			_ = conn.Close() // Close blocks until the call's rows are closed or its transaction ends.
		}()
	}
}

// send runs one database call on the target that choose returns. If the handler has returned by
// then, it waits for the commit, and repeats the call on the pool.
func send[T any](ctx context.Context, r *router, call func(context.Context, gorm.ConnPool) (T, error)) (T, error) {
	target, end := r.choose(ctx)
	defer end()
	if _, isJoined := target.(*guard.SQLTx); !isJoined {
		return call(ctx, target)
	}
	joining, mayRepeat := late.Allow(ctx)
	result, err := call(joining, target)
	if mayRepeat() {
		defer r.alarm.Watch(ctx, r.isFull)()
		return call(ctx, r.ConnPool)
	}
	return result, err
}

func (r *router) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	return send(ctx, r, func(ctx context.Context, target gorm.ConnPool) (sql.Result, error) {
		return target.ExecContext(ctx, query, args...)
	})
}

func (r *router) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return send(ctx, r, func(ctx context.Context, target gorm.ConnPool) (*sql.Rows, error) {
		return target.QueryContext(ctx, query, args...)
	})
}

func (r *router) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	row, _ := send(ctx, r, func(ctx context.Context, target gorm.ConnPool) (*sql.Row, error) {
		return target.QueryRowContext(ctx, query, args...), nil
	})
	return row
}

func (r *router) BeginTx(ctx context.Context, options *sql.TxOptions) (gorm.ConnPool, error) {
	return send(ctx, r, func(ctx context.Context, target gorm.ConnPool) (gorm.ConnPool, error) {
		switch target := target.(type) {
		case *guard.SQLTx:
			nested, err := target.BeginTx(ctx, options)
			if err != nil {
				return nil, err
			}
			return &savepoint{nested, nested, r}, nil
		case gorm.ConnPoolBeginner:
			return target.BeginTx(ctx, options)
		case *sql.Conn:
			return target.BeginTx(ctx, options)
		}
		return r.base.BeginTx(ctx, options)
	})
}

// savepoint is a transaction nested in the route's transaction. It has no BeginTx method, so GORM treats it like a
// *sql.Tx and does not wrap each write in another transaction.
type savepoint struct {
	gorm.ConnPool
	gorm.TxCommitter
	gorm.GetDBConnector
}

// StmtContext exists only because a GORM session with PrepareStmt requires the method. findPool keeps GORM from calling
// it.
func (*savepoint) StmtContext(context.Context, *sql.Stmt) *sql.Stmt {
	panic("payonce: a statement that was prepared on the pool cannot join the request's transaction")
}
