//go:build slow && unix

package conformance_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var releasedCommits = releasedPrograms{
	folder: "released/v0.10.0/", commit: clientapps.FailoverRelease,
	node: "format10.mjs", python: "format10:app", java: "shop.Format10Application",
}

// TestReleasedCommits runs the programs of 0.10.0 with that release's package and with the current one, both on the
// current SQL. Each build replays what the other has committed, and neither replays a commit that has failed.
func TestReleasedCommits(t *testing.T) {
	t.Parallel()
	for _, language := range []string{"go", "node", "python", "java"} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			unused := httptest.NewServer(http.NotFoundHandler())
			t.Cleanup(unused.Close)
			s := target{log: createLog(t)}
			s.install(t, pgtest.Empty(t))
			s.exec(t, "DROP TABLE orders;"+readFile(t, releasedCommits.folder+"shop.sql"))
			failover, err := url.Parse(s.db.URL)
			require.NoError(t, err)
			failover.Host, failover.RawQuery = freeport.Closed()+","+failover.Host, "target_session_attrs=read-write"
			s.env = []string{"FAILOVER_URL=" + failover.String()}
			for name, pair := range releasedCommits.startPairs(t, s, language, unused) {
				t.Run(name, func(t *testing.T) { checkReleasedCommits(t, pair, language == "go") })
			}
		})
	}
}

func checkReleasedCommits(t *testing.T, pair [2]*target, confirmsLater bool) {
	first, second := pair[0], pair[1]
	order := newRequest("/orders")
	order = order.with("X-Order", order.id)
	first.expect(t, order, "201")
	second.expect(t, order, "201 replay")
	require.Equal(t, 1, first.count(t, "orders WHERE id = $1", order.id))
	if confirmsLater {
		require.Eventually(t, func() bool { return first.count(t, "confirmations WHERE id = $1", order.id) == 1 },
			patience, 20*time.Millisecond)
	}

	// The same order under another key fails at its commit.
	duplicate := newRequest("/orders").with("X-Order", order.id)
	for _, server := range pair {
		require.GreaterOrEqual(t, server.send(t.Context(), duplicate).status, http.StatusBadRequest)
	}
	require.Zero(t, first.count(t, "guard.idempotency_keys WHERE key = $1 AND response_status = 201", duplicate.id))
}
