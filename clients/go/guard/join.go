package guard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// source is where a route gets its transactions.
type source struct {
	connect connectFunc   // nil without a transaction
	pool    *pgxpool.Pool // only with JoinPool and Transaction
	db      *sql.DB       // only with JoinDB
	// inTest means that connect returns a connection inside a test's transaction. ownsPool means that the pool is the
	// guard's own (see Transaction).
	inTest, ownsPool bool
	// unusable says why no transaction can begin, for example because the database is not PostgreSQL. It is usually
	// nil.
	unusable error
}

// Join calls JoinPool, JoinDB, JoinTestTx or JoinTestSQL, depending on the type of db, and panics for any other type.
// Use it if your application is given a pool in production, but a transaction in tests.
func Join(db any) Option {
	switch db := db.(type) {
	case nil:
		return joinNothing()
	case *pgxpool.Pool:
		return JoinPool(db)
	case *sql.DB:
		return JoinDB(db)
	case pgx.Tx:
		return JoinTestTx(db)
	case *sql.Tx:
		return JoinTestSQL(db)
	}
	panic(fmt.Sprintf("payonce: cannot join a %T; pass a *pgxpool.Pool, a *sql.DB, a pgx.Tx or a *sql.Tx, or use guardgorm", db))
}

// JoinPool runs the handler in a transaction on the application's pool. The guard first claims the key on the same
// connection, and then puts the transaction in Claim.Tx. If the handler succeeds, its writes commit together with the
// stored response.
//
// After a crash or a 5xx response, a retry may run the handler again, which repeats any work outside the transaction.
// A route that calls a provider therefore also needs Recovers, and a handler that checks Claim.Recovered.
//
// If existing code expects a pool, give it WrapPool(pool), so that its statements run in this transaction.
func JoinPool(pool *pgxpool.Pool) Option {
	if pool == nil {
		return joinNothing()
	}
	return func(r *Route) {
		r.source, r.strict = source{connect: connectPgx(pool), pool: pool}, true
		r.guard.followPool(pool)
	}
}

// JoinDB is JoinPool for database/sql. The transaction is Claim.SQL.
func JoinDB(db *sql.DB) Option {
	if db == nil {
		return joinNothing()
	}
	from := source{connect: connectSQL(db), db: db}
	if name := otherDriver.FindString(findDriverPackage(db)); name != "" {
		from.unusable = describeOtherDatabase(name)
	}
	return func(r *Route) { r.source, r.strict = from, true }
}

// joinNothing is the option for a nil database. It is valid only under guardtest.StandIn, for tests whose handlers use
// mocks.
func joinNothing() Option {
	return func(r *Route) {
		if !testmode.IsStandingIn() {
			r.invalid = errors.New("the transaction's database is nil; a test without a database needs guardtest.StandIn")
		}
		r.source, r.strict = source{unusable: setupError("the transaction's database is nil")}, true
	}
}

// Transaction is JoinPool with a pool that the guard opens itself.
func Transaction() Option {
	return func(r *Route) {
		pool := r.guard.transactions
		r.source = source{connect: connectPgx(pool), pool: pool, ownsPool: true, unusable: r.guard.unusable}
	}
}

// JoinTestTx replaces JoinPool in a test that rolls tx back. The route's writes and keys stay
// inside tx, and nothing is committed. Send one request at a time.
func JoinTestTx(tx pgx.Tx) Option { return joinTest(&pgxConnection{conn: tx.Conn()}) }

// JoinTestSQL is JoinTestTx for database/sql.
func JoinTestSQL(tx *sql.Tx) Option { return joinTest(&sqlConnection{sqlQuerier: tx}) }

func joinTest(conn connection) Option {
	return func(r *Route) {
		r.source, r.strict = source{connect: func(context.Context) (connection, error) { return conn, nil }, inTest: true}, true
	}
}
