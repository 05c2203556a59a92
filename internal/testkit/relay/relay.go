// Package relay forwards TCP connections, and imitates a host that loses power: its open connections
// stay open and silent for ever, while new ones reach its successor.
package relay

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// Relay listens on loopback and forwards each connection to one address.
type Relay struct {
	listener net.Listener
	upstream atomic.Pointer[string]
	// epoch counts the calls of Silence. A connection forwards only during the epoch in which it was opened.
	epoch atomic.Int64
	stop  context.CancelFunc
}

// Start forwards connections to upstream until Close.
func Start(ctx context.Context, upstream string) (*Relay, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start a relay: %w", err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	r := &Relay{listener: listener, stop: stop}
	r.Redirect(upstream)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.forward(ctx, client)
		}
	}()
	return r, nil
}

// Address is where the relay listens.
func (r *Relay) Address() string { return r.listener.Addr().String() }

// Redirect sends new connections to another address. Open ones stay where they are.
func (r *Relay) Redirect(upstream string) { r.upstream.Store(&upstream) }

// Silence makes every open connection drop its data. The client is never told.
func (r *Relay) Silence() { r.epoch.Add(1) }

// Close ends all connections.
func (r *Relay) Close() {
	_ = r.listener.Close()
	r.stop()
}

func (r *Relay) forward(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }()
	epoch := r.epoch.Load()
	server, err := (&net.Dialer{}).DialContext(ctx, "tcp", *r.upstream.Load())
	if err != nil {
		return
	}
	closeBoth := func() { _, _ = client.Close(), server.Close() }
	defer context.AfterFunc(ctx, closeBoth)()
	isSilent := func() bool { return r.epoch.Load() != epoch }
	var directions sync.WaitGroup
	directions.Go(func() {
		copyUnless(isSilent, server, client)
		closeBoth()
	})
	if copyUnless(isSilent, client, server); !isSilent() {
		closeBoth()
	}
	directions.Wait()
}

// copyUnless copies until either side fails, and discards what it reads while isSilent is true.
func copyUnless(isSilent func() bool, to, from net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 && !isSilent() {
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
