package guard

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// ErrLeaseLost means that another attempt has taken the key over. If Hold returns it, roll your transaction back.
var ErrLeaseLost = errors.New("another attempt has taken over this idempotency key")

// Claim describes the idempotency key under which a handler or a job runs. The handler can call Release to say that
// its work had no effect, or Abandon to say that the outcome is unknown.
type Claim struct {
	// Scope identifies the caller. Send it and Key to the provider as metadata, if a webhook will call ConfirmPaid.
	Scope string
	// Key is empty if the route is Optional and the request has no key.
	Key string
	// DownstreamKey is a UUID to send to a provider as its idempotency key. It is the same for every attempt at this
	// request.
	DownstreamKey string
	// Recovered means that an earlier attempt may have done the work. Check whether it did before you repeat the work.
	Recovered bool
	// FirstAttemptAt is when the first attempt at this request began.
	FirstAttemptAt time.Time
	// Tx is the transaction of a route with JoinPool or Transaction. You need not call its Commit: the guard commits it
	// when it stores a successful response.
	Tx pgx.Tx
	// SQL is the transaction of a route with JoinDB.
	SQL *SQLTx

	attempt                   *attempt
	released, abandoned, lost uint32 // atomic, because a handler's goroutines may set them
}

type contextKey struct{}

// ClaimKey is the name under which a framework adapter, such as guardgin, stores the claim in the framework's context.
const ClaimKey = "payonce.claim"

// FromContext returns the claim if ctx belongs to a guarded request or job, and nil otherwise.
func FromContext(ctx context.Context) *Claim {
	claim, ok := ctx.Value(contextKey{}).(*Claim)
	if !ok {
		claim, _ = ctx.Value(ClaimKey).(*Claim)
	}
	return claim
}

// Of returns the claim of a guarded request. It panics for any other request, except under guardtest.StandIn.
func Of(r *http.Request) *Claim {
	claim := FromContext(r.Context())
	switch {
	case claim != nil:
		return claim
	case testmode.IsStandingIn():
		key := parseKey(r.Header.Get("Idempotency-Key"))
		return &Claim{Key: key, DownstreamKey: formatUUID(newToken()), FirstAttemptAt: time.Now()}
	}
	panic("payonce: this request has not passed through the guard's middleware, which also skips GET, HEAD, OPTIONS and TRACE; " +
		"a test that calls the handler directly needs guardtest.StandIn or guardtest.WithClaim")
}

// Release declares that this attempt had no effect, so a retry runs the handler again.
func (c *Claim) Release() { atomic.StoreUint32(&c.released, 1) }

// Abandon declares that the result is unknown, so the key is in doubt. It overrides Release.
func (c *Claim) Abandon() { atomic.StoreUint32(&c.abandoned, 1) }

// Hold keeps other attempts from taking the key over until tx ends. Call it in a transaction that you opened yourself.
// If a webhook calls ConfirmPaid, also call it in Claim.Tx before you record the charge, so that both lock the key first.
// It returns ErrLeaseLost if another attempt already has the key.
func (c *Claim) Hold(ctx context.Context, tx pgx.Tx) error { return c.hold(ctx, queryPgx(tx)) }

// HoldSQL is Hold for database/sql.
func (c *Claim) HoldSQL(ctx context.Context, tx SQLTransaction) error {
	return c.hold(ctx, querySQL(tx))
}

func (c *Claim) hold(ctx context.Context, query queryFunc) error {
	if c.attempt == nil || c.attempt.request.key == "" {
		return nil
	}
	var held bool
	hold := c.attempt.describeKey("hold_request", &held, c.attempt.fence)
	if err := query(ctx, hold.text, hold.args...).Scan(hold.into...); err != nil || held {
		return err
	}
	atomic.StoreUint32(&c.lost, 1)
	return ErrLeaseLost
}
