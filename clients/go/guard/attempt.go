package guard

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// attempt takes one key from its claim to its stored result, for a route or for Run.
// Its steps are open, perform and close.
type attempt struct {
	route   *Route
	request request
	claim   Claim
	tx      *transaction
	// server is the connection of tx, if that belongs to pgx.
	server *pgconn.PgConn
	// label names the route or the job in the log.
	label slog.Attr

	fence    string
	tookOver bool
	// tenant is the result of TenantSchema. schema is what the claim remembers, or nil without a transaction.
	tenant string
	schema any
	// usesGuardPool means that the route's connection may not make the guard's calls, or cannot confirm them.
	usesGuardPool bool

	extending sync.Mutex
	timer     *time.Timer // nil unless the lease is being extended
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
	a.server = findServer(a.tx.conn)
	defer watchSelfWait(ctx, listHolders(), a.server)()
	goroutine.Mark(&a.claim, call)
}

// readDeclared returns the result that the application has declared through its claim, or ByStatus.
func (a *attempt) readDeclared() Result {
	switch {
	case atomic.LoadUint32(&a.claim.abandoned) != 0:
		return Unknown
	case atomic.LoadUint32(&a.claim.released) != 0:
		return NoEffect
	}
	return ByStatus
}

// isSuccess says whether a commit is worth trying. For a request with a key, the database has the last word.
func isSuccess(result Result, status int) bool {
	return result == Success ||
		result == ByStatus && status < http.StatusBadRequest && status != http.StatusTemporaryRedirect && status != http.StatusPermanentRedirect
}
