//go:build slow && nightly

package browser_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/nodeexample"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestReadmeCommands(t *testing.T) {
	t.Parallel()
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(address)
	nodeexample.FollowReadme(t, "DATABASE_URL="+pgtest.Empty(t).URL, "PORT="+port, "NO_PROXY=127.0.0.1")
}
