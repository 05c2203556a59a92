// Package freeport finds loopback ports for servers that need their port in advance, and for addresses that
// must refuse connections.
package freeport

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// The range is below Linux's ephemeral ports (32768 to 60999, ip_local_port_range), so a server that listens
// on port 0 cannot take a chosen port.
const first, last = 10_000, 32_767

// Address returns an unused address on 127.0.0.1. It is not reserved: two callers get the same one with a
// chance of one in twenty thousand.
func Address(ctx context.Context) (string, error) { return findAddress(ctx, first, last) }

// Closed returns an address that refuses connections, for tests: this process listened
// on it and closed it. It is outside the range of Address, so no test server takes it.
var Closed = sync.OnceValue(func() string {
	address, err := findAddress(context.Background(), first-500, first-1)
	if err != nil {
		panic(err)
	}
	return address
})

func findAddress(ctx context.Context, first, last int) (string, error) {
	var err error
	for range 100 {
		address := fmt.Sprintf("127.0.0.1:%d", first+rand.IntN(last-first+1)) //nolint:gosec // no secret
		var listener net.Listener
		if listener, err = (&net.ListenConfig{}).Listen(ctx, "tcp", address); err == nil {
			return address, listener.Close()
		}
	}
	return "", fmt.Errorf("find a free port: %w", err)
}
