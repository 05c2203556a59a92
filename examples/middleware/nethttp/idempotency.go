// Package idempotency forwards to the net/http middleware, so that code with this older import path keeps working. New
// code should import github.com/payonce/payonce/clients/go/guard.
package idempotency

import (
	"net/http"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/clients/go/guard"
)

// Guard claims the key of each request before its handler runs. Pool and Scope are required.
type Guard = guard.Legacy

// Claim is a handler's view of its idempotency key.
type Claim = guard.Claim

// Of returns the claim of a guarded request. It panics for any other request.
func Of(r *http.Request) *Claim { return guard.Of(r) }

// OnNotice does nothing, and exists so that code which installs it as pgx's notice handler still compiles. The guard
// needs no such handler to detect that PostgreSQL's wait for a synchronous standby was cancelled.
func OnNotice(conn *pgconn.PgConn, notice *pgconn.Notice) { guard.OnNotice(conn, notice) }
