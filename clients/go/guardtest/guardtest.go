// Package guardtest helps to test an application that has guarded routes.
//
// If a test has no PostgreSQL, or sends no idempotency keys, replace the guard with a fake:
//
//	guardtest.StandIn(t)
//
// If tests use the real guard and send the same keys as earlier tests, delete the stored keys first:
//
//	guardtest.Reset(t, ownerURL)
package guardtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/connect"
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

const resetTimeout = 30 * time.Second

// StandIn replaces every guard in the process with a fake until the test ends. Call it before building the routes.
// Tests of the real guard must not run in parallel with this test.
//
// The fake de-duplicates nothing. It runs the handler with a fake claim, even if the request has no key or scope.
// A route's transaction still commits or rolls back, and its database need not be PostgreSQL. The test fails if
// guardgorm detects a statement that runs outside that transaction by mistake.
func StandIn(t testing.TB) {
	t.Cleanup(standIn(func(message string) { t.Error(message) }))
}

// StandInAll is StandIn for a TestMain. It returns the exit code.
//
//	func TestMain(m *testing.M) { os.Exit(guardtest.StandInAll(m.Run)) }
func StandInAll(run func() int) int {
	var failed atomic.Bool
	defer standIn(func(message string) {
		failed.Store(true)
		fmt.Fprintln(os.Stderr, message)
	})()
	if code := run(); code != 0 || !failed.Load() {
		return code
	}
	return 1
}

func standIn(report func(string)) (end func()) {
	if !testing.Testing() {
		panic("payonce: the stand-in de-duplicates nothing, so it runs only under `go test`")
	}
	return testmode.StandIn(report)
}

// WithClaim returns a context that carries the claim, for a test that calls a handler directly. You can also pass the
// context to guard.Run while [StandIn] replaces the guard with a fake. guard.Run then copies the fields Recovered,
// FirstAttemptAt and DownstreamKey from this claim to the job's claim.
func WithClaim(ctx context.Context, claim *guard.Claim) context.Context {
	return context.WithValue(ctx, guard.ClaimKey, claim) //nolint:staticcheck // Gin's contexts need a string as the key
}

// Reset deletes all keys of schema "guard". The URL's role must own that schema. It also closes the idle connections of
// every guard, both now and when the test ends, so that the database can be dropped. Until then, a route also
// runs outside guard.StoreResponses, so the test may call it without the server's outer handler.
func Reset(t testing.TB, databaseURL string) {
	t.Helper()
	ResetSchema(t, databaseURL, "guard")
}

// ResetSchema is Reset for a guard in another schema.
func ResetSchema(t testing.TB, databaseURL, schema string) {
	t.Helper()
	closeIdleConnections()
	t.Cleanup(closeIdleConnections)
	testmode.Resets.Add(1)
	t.Cleanup(func() { testmode.Resets.Add(-1) })
	if err := deleteKeys(databaseURL, schema); err != nil {
		t.Fatalf("payonce: reset the keys of schema %s, as its owner: %v", schema, err)
	}
}

func deleteKeys(databaseURL, schema string) error {
	if databaseURL == "" {
		return errors.New("the database URL is empty")
	}
	statement, err := testmode.ResetStatement(schema)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), resetTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, databaseURL)
	if err != nil {
		return connect.Redact(err)
	}
	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}

func closeIdleConnections() {
	for _, closeIdle := range testmode.Pools.Range {
		closeIdle.(func())()
	}
}
