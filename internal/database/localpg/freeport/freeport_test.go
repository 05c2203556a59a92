package freeport_test

import (
	"net"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
)

// Nothing listens on the returned address, even if other servers start on port 0 meanwhile.
func TestAddress(t *testing.T) {
	t.Parallel()
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	for range 200 {
		other, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = other.Close() })
		require.NotEqual(t, address, other.Addr().String())
	}
	_, err = (&net.Dialer{}).DialContext(t.Context(), "tcp", address)
	require.Error(t, err)
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", address)
	require.NoError(t, err)
	require.NoError(t, listener.Close())
}

// If Address did not reserve its ports, this test would fail in 99.96% of runs. That is the chance of a duplicate
// among 600 random ports out of 22,768.
func TestAddressIsNeverReturnedTwice(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for range 600 {
		address, err := freeport.Address(t.Context())
		require.NoError(t, err)
		require.False(t, seen[address], address)
		seen[address] = true
		runtime.GC()
	}
}
