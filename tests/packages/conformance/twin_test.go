//go:build slow && unix

package conformance_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// listedChange is one of the documented effects of the `transaction` option. They are listed in
// docs/reference/packages.md, under "What transaction changes".
type listedChange int

const (
	onlySuccessCommits listedChange = iota + 1
	rowsAppearAtTheEnd
	locksAndSettingsLast
	oneIsolationLevel
	errorsReachTheWholeTransaction
	oneConnection
	otherConnectionsStayOutside
	objectsStayAttached
)

// difference declares that a code pattern gives a different result with the guard. Each difference must be either
// documented (listed) or reported in the app's log (logged).
type difference struct {
	listed listedChange
	// logged is text that must appear in the app's log during the guarded request.
	logged string
	// guarded is the result with the guard, as describeTwin formats it.
	guarded string
}

const leastTwinPatterns = 20

// twinTables creates the tables that the patterns write to. Each request gets a wallet with a balance of 100.
const twinTables = `
CREATE TABLE twin_wallets (order_id text PRIMARY KEY, balance bigint NOT NULL CHECK (balance > -1000));
CREATE TABLE twin_rows (
    id bigserial PRIMARY KEY, order_id text NOT NULL, name text NOT NULL,
    parent_id bigint REFERENCES twin_rows DEFERRABLE INITIALLY DEFERRED, UNIQUE (order_id, name));
GRANT ALL ON twin_wallets, twin_rows, twin_rows_id_seq TO payonce_test_app`

// runTwinTest checks that adding the guard does not change what an app's code does. The app has sample handlers,
// called patterns. The test runs each without and with the guard, and compares the responses and the rows. They must
// be equal, unless the pattern has an entry in differences. In that case they must differ exactly as the entry says.
//
// The app lists its patterns' names as a JSON array at POST /patterns. It serves each pattern at /plain/NAME, and with
// the same handler at /guarded/NAME, which has the `transaction` option. Both requests have the body {"order_id":"…"},
// a key and a bearer token. The response must not contain a generated ID or a time. The handler's background work must
// have finished by the time that POST /drain responds.
func runTwinTest(t *testing.T, s *target, differences map[string]difference) {
	runTargets(t, []*target{s}, startServer, func(t *testing.T, s *target, server *pgtest.Instance, build func(string) []string) {
		s.install(t, server.Empty(t))
		s.exec(t, twinTables)
		s.launch(t, build)
		var patterns []string
		require.NoError(t, json.Unmarshal([]byte(s.send(t.Context(), newRequest("/patterns")).body), &patterns))
		require.GreaterOrEqual(t, len(patterns), leastTwinPatterns)
		for name := range differences {
			require.Contains(t, patterns, name)
		}
		for _, name := range patterns {
			t.Run(name, func(t *testing.T) { checkTwins(t, s, name, differences[name]) })
		}
	})
}

func checkTwins(t *testing.T, s *target, pattern string, want difference) {
	plain := s.describeTwin(t, "/plain/"+pattern)
	require.NotRegexp(t, "^(0|404|405) ", plain, "the pattern has a route")
	logged := len(readFile(t, s.log.Name()))
	guarded := s.describeTwin(t, "/guarded/"+pattern)
	t.Log(plain)
	if want == (difference{}) {
		require.Equal(t, plain, guarded)
		return
	}
	require.Equal(t, want.guarded, guarded)
	require.NotEqual(t, plain, guarded, "the declared difference occurs")
	if want.listed == 0 {
		require.NotEmpty(t, want.logged)
		await(t, "the log names the cause", func() bool { return strings.Contains(readFile(t, s.log.Name())[logged:], want.logged) })
	}
}

// describeTwin sends a request and returns its status, body, rows and balance: `201 {"ok":true} rows=a,b balance=20`.
// If the response is one of the guard's own errors, the error's code replaces the body.
func (s *target) describeTwin(t *testing.T, path string) string {
	r := newRequest(path)
	s.exec(t, "INSERT INTO twin_wallets VALUES ($1, 100)", r.id)
	got := s.send(t.Context(), r)
	s.expect(t, newRequest("/drain"), "204")
	var rows string
	require.NoError(t, s.admin.QueryRow(t.Context(), `
		SELECT format('rows=%s balance=%s', (SELECT string_agg(name, ',' ORDER BY name COLLATE "C") FROM twin_rows WHERE order_id = $1), balance)
		  FROM twin_wallets WHERE order_id = $1`, r.id).Scan(&rows))
	response := got.summary()
	if got.problem.Code == "" {
		response = strings.TrimSpace(response + " " + strings.ReplaceAll(got.body, r.id, "ORDER"))
	}
	return response + " " + rows
}
