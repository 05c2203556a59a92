// Package guard runs HTTP handlers, webhooks and jobs once per key, with the keys in PostgreSQL.
//
//	g, err := guard.New(ctx, os.Getenv("DATABASE_URL"))
//	mux.Handle("POST /charges", authenticate(g.Middleware(userID)(charge)))
//	err = http.ListenAndServe(address, guard.StoreResponses(mux))
//	id, replayed, err := guard.Run(ctx, g, "billing:payouts", payout.ID, payout, transfer)
//
// For the full documentation, see https://github.com/payonce/payonce/blob/main/docs/middleware.md.
package guard

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/connect"
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// Guard guards routes and jobs, and is safe for concurrent use. It has its own connection pools, which a route uses
// unless an option such as JoinPool gives it a pool of the application.
type Guard struct {
	// Claims and transactions use separate pools, so that long transactions cannot starve claims and replays.
	claims, transactions *pgxpool.Pool
	// config is the pools' configuration before prepareForFailover. It is nil if the guard has opened no pools.
	config *pgxpool.Config
	hosts  connect.Hosts
	// isProbing means that followPrimary is running, or has just run.
	isProbing atomic.Bool
	// unusable is the setup error that kept the guard from opening its pools, or nil.
	unusable      error
	claimTimeout  atomic.Int64
	refusesInJSON atomic.Bool
	schema        string
	statements    map[string]string
	// openHere is the SQL that claims a key on the connection that the handler will use. It returns the columns of
	// statements["claim_here"] plus two more: whether BEGIN must wait until the handler's first statement
	// (see mustBeginLate), and the process ID.
	openHere string
	// joined is the configuration of the pool that the application passed to the guard. That pool's BeforeConnect hook
	// may supply a password, for example, so the guard calls the hook for its own new connections too. joined is nil
	// unless the application passed a pool that has such a hook and uses the guard's database and user.
	joined  atomic.Pointer[pgxpool.Config]
	waiters waiters
	// borrowing counts the requests and jobs that are waiting for a connection.
	borrowing atomic.Int32
	jobs      memory
	// warnedRejection limits the advice for a 401, 425 or 429 to the first key that one of them leaves in doubt.
	warnedRejection sync.Once
	// extraConnections has an element for each connection of callOutsidePools.
	extraConnections chan struct{}
}

const defaultPoolSize = 10

// New returns a guard for a database. It expects the guard's SQL in the schema "guard", and connects on first use.
// The guard has two pools, one for claims and one for transactions. The size limit of each is 10 or the number of
// CPUs, whichever is larger. Set pool_max_conns in the URL to change it.
func New(ctx context.Context, databaseURL string) (*Guard, error) {
	config, err := parseURL(databaseURL)
	if other := findOtherURL(databaseURL); other != "" {
		if err != nil && !testmode.IsStandingIn() {
			return nil, describeOtherDatabase(other)
		}
		// The URL is for another kind of database. Do not open a pool, because pgx would misread some such URLs as
		// PostgreSQL settings, and connect to its default server.
		logSetupError(describeOtherDatabase(other))
		return newUnusableGuard(describeOtherDatabase(other))
	}
	if err != nil && testmode.IsStandingIn() {
		return newUnusableGuard(setupError("the guard was made under guardtest.StandIn without a valid database URL"))
	}
	if err != nil {
		return nil, err
	}
	if !strings.Contains(databaseURL, "pool_max_conns") {
		config.MaxConns = max(config.MaxConns, defaultPoolSize)
	}
	return NewWithConfig(ctx, config, "guard")
}

func parseURL(databaseURL string) (*pgxpool.Config, error) {
	if databaseURL == "" {
		return nil, errors.New("the guard needs a database URL; a test without a database needs guardtest.StandIn")
	}
	config, err := pgxpool.ParseConfig(databaseURL)
	return config, connect.Redact(err)
}

func newUnusableGuard(cause error) (*Guard, error) {
	g, err := newGuard("guard")
	if err == nil {
		g.unusable = cause
	}
	return g, err
}

// Must returns the result of New, and panics if the configuration was invalid.
func Must(g *Guard, err error) *Guard {
	if err != nil {
		panic(err)
	}
	return g
}

// NewWithConfig works like New, but takes the pools' configuration and the name of the guard's schema.
func NewWithConfig(ctx context.Context, config *pgxpool.Config, schema string) (*Guard, error) {
	g, err := newGuard(schema)
	if err != nil {
		return nil, err
	}
	if config, err = restoreConfig(config.Copy()); err != nil {
		return nil, err
	}
	if config.BeforeConnect == nil {
		config.BeforeConnect = g.applyJoinedSettings
	}
	g.config, config = config, g.prepareForFailover(config) //nolint:contextcheck // its hooks outlive ctx
	claims := config.Copy()
	if claims.ShouldPing == nil { // By default, pgx spends a round trip on a connection that was idle for a second.
		claims.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	}
	if g.claims, err = pgxpool.NewWithConfig(ctx, claims); err != nil {
		return nil, err
	}
	if g.transactions, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		g.claims.Close()
		return nil, err
	}
	testmode.Pools.Store(g, func() {
		g.claims.Reset()
		g.transactions.Reset()
	})
	return g, nil
}

// SetClaimTimeout sets how long a request may take to connect and claim its key before it gets 503. The default is 2
// seconds. Raise it if you use a serverless database that takes longer than that to wake up. SetClaimTimeout panics if
// length is less than a millisecond.
func (g *Guard) SetClaimTimeout(length time.Duration) {
	if length < time.Millisecond {
		panic("payonce: the claim timeout must be at least a millisecond")
	}
	g.claimTimeout.Store(int64(length))
}

// SetHTMLRefusals sets whether a browser's page navigation gets the guard's own errors as a short HTML page. The
// default is true. Pass false if your middleware renders its own page from the JSON problem.
func (g *Guard) SetHTMLRefusals(enabled bool) { g.refusesInJSON.Store(!enabled) }

func (g *Guard) limitClaim() time.Duration {
	return cmp.Or(time.Duration(g.claimTimeout.Load()), defaultClaimTimeout)
}

// followPool makes the guard's own pools call the BeforeConnect hook of the application's pool, which may supply a
// password, for example. It does so only if both connect to the same database as the same user.
func (g *Guard) followPool(pool *pgxpool.Pool) {
	if g.unusable != nil {
		return
	}
	config := pool.Config()
	own, other := g.claims.Config().ConnConfig, config.ConnConfig
	if config.BeforeConnect != nil && isSameDatabase(own, other) && own.User == other.User {
		g.joined.Store(config)
	}
}

func (g *Guard) applyJoinedSettings(ctx context.Context, config *pgx.ConnConfig) error {
	if joined := g.joined.Load(); joined != nil {
		return joined.BeforeConnect(ctx, config)
	}
	return nil
}

func newGuard(schema string) (g *Guard, err error) {
	g = &Guard{schema: schema, statements: map[string]string{}, waiters: waiters{limit: defaultMaxWaiters, queues: map[[2]string]*queue{}}}
	for name, text := range contract.Statements {
		if g.statements[name], err = renameSchema(text, schema); err != nil {
			return nil, err
		}
	}
	g.extraConnections = make(chan struct{}, maxExtraConnections)
	g.openHere = "SELECT *, " + mustBeginLate + ", pg_catalog.pg_backend_pid()" +
		" FROM (" + g.statements["claim_here"] + ") AS opened"
	return g, nil
}

// Close closes the guard's pools. Closing it again does nothing.
func (g *Guard) Close() {
	if g.unusable == nil {
		testmode.Pools.Delete(g)
		g.transactions.Close()
		g.claims.Close()
	}
}
