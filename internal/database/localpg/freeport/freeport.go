// Package freeport finds unused loopback ports. They are for servers whose port must be known before they start, and
// for tests that need an address that refuses connections.
package freeport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
)

// Ports are chosen from this range, which is below Linux's default ephemeral ports (32768 to 60999). The kernel
// therefore does not give one of them to a server that listens on port 0.
const first, last = 10_000, 32_767

// reserved holds the sockets that reserve this process's ports, so that the garbage collector does not close
// them.
var reserved sync.Map

// Address returns an unused address on 127.0.0.1, and reserves it until this process ends. No other caller, in any
// process, gets the same address, so a stopped server can restart on it.
func Address(ctx context.Context) (string, error) { return findAddress(ctx, first, last) }

// Port is like Address, but returns only the port.
func Port(ctx context.Context) (int, error) {
	address, err := Address(ctx)
	if err != nil {
		return 0, err
	}
	return int(netip.MustParseAddrPort(address).Port()), nil
}

// Closed returns an address on which nothing listens, so that connections to it are refused. Its port is outside the
// range that Address uses, so no test server can take it.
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
		if err = reserveAddress(ctx, address); err == nil {
			return address, nil
		}
	}
	return "", fmt.Errorf("find a free port: %w", err)
}

// reserveAddress reserves a TCP port by binding the UDP port with the same number. That socket acts as a lock between
// all processes that use this package. The TCP port itself stays free.
func reserveAddress(ctx context.Context, address string) error {
	var config net.ListenConfig
	lock, err := config.ListenPacket(ctx, "udp", address)
	if err != nil {
		return err
	}
	listener, err := config.Listen(ctx, "tcp", address)
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	reserved.Store(address, lock)
	return listener.Close()
}
