package guard

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/late"
)

// attempt is one try at a request or a job, from claiming its key to storing its result. Its methods open, perform and
// close run in that order.
type attempt struct {
	route   *Route
	request request
	claim   Claim
	tx      *transaction
	// server is the pgx connection that tx runs on. It is nil with another driver.
	server *pgconn.PgConn
	// readConfig returns the settings of that connection. It too is nil with another driver.
	readConfig func() *pgx.ConnConfig
	// backend is the ID of the PostgreSQL process that runs tx, or 0 if it is not known. Behind a pooler it can be wrong.
	backend int
	// label names the route or the job in the log.
	label slog.Attr
	// shield is that of the innermost marker. It is nil for a job, without a key, and outside all markers.
	shield *shield

	fence    string
	tookOver bool
	// note is the JSON text that is stored with the claim, or nil.
	note any
	// tenant is the name that the route's TenantSchema function returned, or "" if the route has no such function.
	tenant string
	// schema is current_schema() of the handler's connection, and is stored with the claim. It is nil on a route
	// without a transaction.
	schema any
	// usesGuardPool means that the guard calls its SQL functions on its own pool, instead of on the route's
	// connection. There are two possible reasons:
	//   - The route's connection lacks permission to call them (see openForRole).
	//   - The database has a synchronous standby, and the route's driver is not pgx. Only pgx lets the guard see
	//     whether the standby confirmed a commit (see confirm).
	usesGuardPool bool

	extending sync.Mutex
	timer     *time.Timer // nil unless the lease is being extended
	onClose   func()      // nil unless a request's handler has run
}

// perform calls the application's code with a context that carries the claim.
func (a *attempt) perform(ctx context.Context, work func(context.Context)) {
	ctx = context.WithValue(ctx, contextKey{}, &a.claim)
	call := func() { work(ctx) }
	if around := a.route.around; around != nil {
		call = func() { around(&a.claim, func() { work(ctx) }) }
	}
	if a.tx == nil {
		call()
		return
	}
	// Outside the transaction, a late GORM statement would miss the tenant's schema. Without a gate, it fails instead.
	if a.route.findSchema == nil || a.claim.SQL == nil {
		a.tx.gate = late.NewGate()
	}
	a.server = findServer(a.tx.conn)
	defer watchSelfWait(ctx, listHolders(), a.server)()
	goroutine.Mark(&a.claim, call)
}

// readDeclared returns the result that the application declared with Claim.Release or Claim.Abandon, or else ByStatus.
func (a *attempt) readDeclared() Result {
	switch {
	case atomic.LoadUint32(&a.claim.abandoned) != 0:
		return Unknown
	case atomic.LoadUint32(&a.claim.released) != 0:
		return NoEffect
	}
	return ByStatus
}

// isSuccess reports whether the response counts as a success, so that the guard should try to commit. For a request
// with a key, the guard's SQL can still prevent the commit, for example if another attempt has taken over the key.
func isSuccess(result Result, status int) bool {
	return result == Success || result == ByStatus && status < http.StatusBadRequest && !repeatsRequest(status)
}

// isRejection reports whether a status is typical of a rate limiter or a login check.
func isRejection(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusTooEarly || status == http.StatusTooManyRequests
}

// repeatsRequest reports whether a status makes the client send its request again, to another address.
func repeatsRequest(status int) bool {
	return status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
}
