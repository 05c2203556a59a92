// Package relay forwards TCP connections for tests. It balances them over servers, lets a test observe, delay or
// cut their data, and imitates a host that loses power.
package relay

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Copier carries one direction of a connection until its source ends, as io.Copy does. An error cuts the connection.
type Copier func(to io.Writer, from io.Reader) (int64, error)

// Relay listens on loopback and hands connections to its upstreams in turn, skipping those that refuse them.
type Relay struct {
	listener  net.Listener
	upstreams []string
	accepted  atomic.Uint64
	// epoch counts the calls of Silence. A connection forwards only during the epoch in which it was opened.
	epoch atomic.Int64
	isOff atomic.Bool
	stop  context.CancelFunc
}

// Start forwards connections unchanged until Close. An upstream is host:port, or the path of a Unix socket.
func Start(ctx context.Context, upstreams ...string) (*Relay, error) {
	return Intercept(ctx, func() (Copier, Copier) { return io.Copy, io.Copy }, upstreams...)
}

// Intercept is like Start, but forwards data through the caller's copiers. It calls newCopiers once for each
// connection.
func Intercept(ctx context.Context, newCopiers func() (requests, responses Copier), upstreams ...string) (*Relay, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start a relay: %w", err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	r := &Relay{listener: listener, upstreams: upstreams, stop: stop}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			requests, responses := newCopiers()
			go r.forward(ctx, client, requests, responses)
		}
	}()
	return r, nil
}

// Address is where the relay listens.
func (r *Relay) Address() string { return r.listener.Addr().String() }

// Silence makes every open connection drop its data for ever, without telling the client. New connections work.
func (r *Relay) Silence() { r.epoch.Add(1) }

// SwitchOff is like Silence, but new connections get no response either, until SwitchOn.
func (r *Relay) SwitchOff() {
	r.isOff.Store(true)
	r.Silence()
}

// SwitchOn makes new connections work again.
func (r *Relay) SwitchOn() { r.isOff.Store(false) }

// Close ends all connections.
func (r *Relay) Close() {
	_ = r.listener.Close()
	r.stop()
}

func (r *Relay) forward(ctx context.Context, client net.Conn, requests, responses Copier) {
	epoch := r.epoch.Load()
	isLive := func() bool { return r.epoch.Load() == epoch }
	if r.isOff.Load() {
		context.AfterFunc(ctx, func() { _ = client.Close() }) // even a client that gives up gets no response
		return
	}
	server := r.dial(ctx)
	if server == nil {
		_ = client.Close()
		return
	}
	closeBoth := func() { _, _ = client.Close(), server.Close() }
	defer closeBoth()
	defer context.AfterFunc(ctx, closeBoth)()
	var sending sync.WaitGroup
	sending.Go(func() {
		// When the client has finished sending, close only the sending half of the server's connection, because the
		// client may still be waiting for its response.
		if _, err := requests(gate{server, isLive}, client); err != nil || server.CloseWrite() != nil {
			closeBoth()
		}
	})
	if _, _ = responses(gate{client, isLive}, server); isLive() {
		closeBoth()
	}
	sending.Wait()
}

// socket is a TCP or Unix connection.
type socket interface {
	net.Conn
	CloseWrite() error
}

// dial returns nil if no upstream accepts the connection.
func (r *Relay) dial(ctx context.Context) socket {
	dialer := net.Dialer{Timeout: 10 * time.Second}
	first, count := r.accepted.Add(1), uint64(len(r.upstreams))
	for i := range count {
		network, address := "tcp", r.upstreams[(first+i)%count]
		if strings.HasPrefix(address, "/") {
			network = "unix"
		}
		if server, err := dialer.DialContext(ctx, network, address); err == nil {
			return server.(socket)
		}
	}
	return nil
}

// gate discards what is written while isOpen is false.
type gate struct {
	to     io.Writer
	isOpen func() bool
}

func (g gate) Write(data []byte) (int, error) {
	if !g.isOpen() {
		return len(data), nil
	}
	return g.to.Write(data)
}

// Inspect returns a Copier that calls the given function before it forwards each piece of data. If the function
// returns an error, the data is dropped and the connection is cut.
func Inspect(check func() error) Copier {
	return func(to io.Writer, from io.Reader) (int64, error) {
		return io.Copy(to, io.TeeReader(from, inspector(check)))
	}
}

type inspector func() error

func (check inspector) Write(data []byte) (int, error) {
	if err := check(); err != nil {
		return 0, err
	}
	return len(data), nil
}
