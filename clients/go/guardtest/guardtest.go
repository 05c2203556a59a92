// Package guardtest helps to test an application that has guarded routes.
//
//	guardtest.StandIn(t)         // without PostgreSQL, or for tests that send no key
//	guardtest.Reset(t, ownerURL) // with PostgreSQL, for tests that reuse a key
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
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

const resetTimeout = 30 * time.Second

// StandIn replaces every guard of the process until the test ends. Call it before building the routes.
//
// Every request runs its handler with a fake claim, even if it has no key or scope. Nothing is de-duplicated.
// A route's transaction still commits or rolls back, in any database. A GORM statement that runs outside that
// transaction fails the test. Tests of the real guard must not run in parallel with this one.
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

// WithClaim returns a context that carries the claim, for a test that calls a handler directly. It also works for
// guard.Run under StandIn: the job then gets this claim's Recovered and DownstreamKey.
func WithClaim(ctx context.Context, claim *guard.Claim) context.Context {
	return context.WithValue(ctx, guard.ClaimKey, claim) //nolint:staticcheck // Gin's contexts need a string as the key
}

// Reset deletes all keys of schema "guard". The URL's role must own that schema. It also closes the idle connections of
// every guard, both now and when the test ends, so that the database can be dropped.
func Reset(t testing.TB, databaseURL string) {
	t.Helper()
	ResetSchema(t, databaseURL, "guard")
}

// ResetSchema is Reset for a guard in another schema.
func ResetSchema(t testing.TB, databaseURL, schema string) {
	t.Helper()
	closeIdleConnections()
	t.Cleanup(closeIdleConnections)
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
		return err
	}
	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}

func closeIdleConnections() {
	for _, closeIdle := range testmode.Pools.Range {
		closeIdle.(func())()
	}
}
