package guard

import (
	"context"
	"database/sql"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Option configures a route.
type Option func(*Route)

// JoinPool runs the handler in a transaction of the application's pool, Claim.Tx, whose writes
// commit together with the response. The key is claimed in that transaction too, unless the route has
// Recovers or DurableClaim. After a failure the handler runs again, so other writes repeat, and calls
// to other services need Claim.DownstreamKey.
func JoinPool(pool *pgxpool.Pool) Option {
	return func(r *Route) {
		r.connect, r.inTest, r.strict = connectPgx(pool), false, true
		r.guard.followPool(pool)
	}
}

// JoinDB is JoinPool for database/sql. The transaction is Claim.SQL.
func JoinDB(db *sql.DB) Option {
	return func(r *Route) { r.connect, r.inTest, r.strict = connectSQL(db), false, true }
}

// Transaction is JoinPool with a pool that the guard opens itself.
func Transaction() Option {
	return func(r *Route) { r.connect, r.inTest = connectPgx(r.guard.transactions), false }
}

// JoinTestTx replaces JoinPool in a test that rolls tx back. The route's writes and keys stay
// inside tx, and nothing is committed. Send one request at a time.
func JoinTestTx(tx pgx.Tx) Option { return joinTest(&pgxConnection{conn: tx.Conn()}) }

// JoinTestSQL is JoinTestTx for database/sql.
func JoinTestSQL(tx *sql.Tx) Option { return joinTest(&sqlConnection{sqlQuerier: tx}) }

func joinTest(conn connection) Option {
	return func(r *Route) {
		r.connect = func(context.Context) (connection, error) { return conn, nil }
		r.inTest, r.strict = true, true
	}
}

// DurableClaim commits the claim before the route's transaction begins, as Recovers does. After a
// crash, the retry then waits for the lease and has Claim.Recovered set. It costs a second commit.
func DurableClaim() Option { return func(r *Route) { r.durable = true } }

// Recovers declares that the handler checks Claim.Recovered, so it may run again for a key in doubt.
func Recovers() Option { return func(r *Route) { r.recovers = true } }

// Lease sets how long a durable claim outlives its process. A claim inside a transaction ends with
// its process, or after one to two leases. The default is a minute.
func Lease(length time.Duration) Option { return func(r *Route) { r.lease = length } }

// TTL sets how long a response is replayed. The default is a day.
func TTL(length time.Duration) Option { return func(r *Route) { r.ttl = length } }

// Limit sets the bytes of the largest request body and stored response. The default is 1 MiB.
func Limit(size int64) Option { return func(r *Route) { r.limit = size } }

// Store names more response headers to replay.
func Store(headers ...string) Option { return func(r *Route) { r.store = append(r.store, headers...) } }

// Key takes the key from a function instead of the Idempotency-Key header. It returns "" if
// the request has none. The function gets the body, and must not change it.
func Key(find func(r *http.Request, body []byte) string) Option {
	return func(r *Route) { r.findKey = find }
}

// Optional runs a request without a key unguarded. Its handler still gets a claim and the route's transaction.
func Optional() Option { return func(r *Route) { r.optional = true } }

// AllowEmpty declares that a handler which writes nothing has succeeded with status 200.
func AllowEmpty() Option { return func(r *Route) { r.allowEmpty = true } }

// Result is what a response means for its key and its transaction.
type Result string

// The results of a Classify function.
const (
	// ByStatus leaves the decision to the HTTP status.
	ByStatus Result = "by_status"
	// Success is stored, and its rows commit.
	Success Result = "success"
	// Failure is final, such as a decline: it is stored, and its rows roll back.
	Failure Result = "failure"
	// NoEffect frees the key, like Claim.Release.
	NoEffect Result = "no_effect"
	// Unknown leaves the key in doubt, like Claim.Abandon.
	Unknown Result = "unknown"
)

// Classify decides what a response means, for APIs that send errors with status 200.
// A panic in the function, or a value that is not a Result, counts as Unknown.
func Classify(classify func(Response) Result) Option { return func(r *Route) { r.classify = classify } }
