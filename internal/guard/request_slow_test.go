//go:build slow

package guard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// A replay must wait for the synchronous standby. Otherwise it could send a response that a failover then loses.
// PostgreSQL waits for the standby only in a transaction that has a transaction ID, so the test checks that a replay
// is assigned an ID.
func TestReplayOfOpenRequestWaitsForTheStandby(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.WithSetting("synchronous_standby_names", "absent"), pgtest.WithSetting("synchronous_commit", "local"))
	conn := server.New(t).Conn(t)
	run(t, conn, "SELECT guard.complete('s', 'k', c.fence, 200, '{}', '') FROM guard.claim('s', 'k', 'POST /', sha256('')) AS c")
	run(t, conn, "BEGIN")
	require.Equal(t, []string{"replay"}, rows(t, conn, "SELECT outcome FROM guard.open_request('s', 'k', 'POST /', sha256(''))"))
	require.Equal(t, []string{"true"}, rows(t, conn, "SELECT (pg_current_xact_id_if_assigned() IS NOT NULL)::text"))
}
