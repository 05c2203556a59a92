// Package connect changes how pgx opens the guard's own connections, and what it says when that fails.
package connect

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// ShortWait is how long an address may stay silent before the next one is tried.
	ShortWait = time.Second
	// secondWait limits the second try at a silent address, if it drops packets or another address has responded. That
	// one may be a standby, whose promotion the pool would miss while all its connections wait here.
	secondWait = 5 * time.Second
	longWait   = 2 * time.Minute // pgxpool's default
)

var (
	errSilent    = errors.New("no response in time")
	errPostponed = errors.New("postponed, because it was silent")
	errTried     = errors.New("already tried")
)

// Hosts remembers which of a database's addresses have been silent. Its zero value is ready to use.
type Hosts struct{ silent sync.Map }

// Forget makes the next connection try every address in its given order.
func (h *Hosts) Forget() { h.silent.Clear() }

// Prepare changes config for opening one connection, if its hosts have several addresses. pgx would wait two minutes
// for each. It now makes two rounds. The first gives an address firstWait to send anything, and skips those that were
// silent before. The second round returns to the silent ones, because a serverless database may just be waking up.
func (h *Hosts) Prepare(ctx context.Context, config *pgconn.Config, firstWait time.Duration) {
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	entries := append([]*pgconn.FallbackConfig{first}, config.Fallbacks...)
	resolved, addresses := resolve(ctx, config.LookupFunc, entries)
	if len(slices.Compact(slices.Clone(addresses))) < 2 { // The default sslmode lists each address twice.
		return
	}
	r := &rounds{hosts: h, dial: config.DialFunc, firstWait: firstWait, length: len(addresses)}
	lookUp, afterConnect := config.LookupFunc, config.AfterConnect
	config.Fallbacks, config.DialFunc = slices.Concat(config.Fallbacks, entries), r.dialNext
	config.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		if r.isOver.Load() {
			return lookUp(ctx, host)
		}
		return resolved[host].ips, resolved[host].err // Another answer could change the length of a round.
	}
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if r.isOver.Store(true); afterConnect == nil {
			return nil
		}
		return afterConnect(ctx, conn)
	}
}

type lookup struct {
	ips []string
	err error
}

// resolve looks each host up once. It also returns one address for each time that pgx would dial.
func resolve(
	ctx context.Context, lookUp pgconn.LookupFunc, entries []*pgconn.FallbackConfig,
) (resolved map[string]lookup, addresses []string) {
	resolved = map[string]lookup{}
	for _, entry := range entries {
		if network, socket := pgconn.NetworkAddress(entry.Host, entry.Port); network == "unix" {
			addresses = append(addresses, socket)
			continue
		}
		found, isKnown := resolved[entry.Host]
		if !isKnown {
			if found.ips, found.err = lookUp(ctx, entry.Host); found.err != nil {
				found.ips = nil
			}
			resolved[entry.Host] = found
		}
		for _, ip := range found.ips {
			addresses = append(addresses, net.JoinHostPort(ip, strconv.Itoa(int(entry.Port))))
		}
	}
	return resolved, addresses
}

// rounds is the state of opening one connection.
type rounds struct {
	hosts     *Hosts
	dial      pgconn.DialFunc
	firstWait time.Duration
	// length is the number of dials in one round. count is the number so far.
	length, count int
	// postponed holds the addresses to try in the second round.
	postponed sync.Map
	// isOver means that the connection is open. pgx dials again to cancel a statement.
	isOver, hasResponse atomic.Bool
}

func (r *rounds) dialNext(ctx context.Context, network, address string) (net.Conn, error) {
	if r.isOver.Load() {
		return r.dial(ctx, network, address)
	}
	r.count++
	_, wasSilent := r.hosts.silent.Load(address)
	_, isPostponed := r.postponed.Load(address)
	switch {
	case r.count <= r.length && (wasSilent || isPostponed):
		r.postponed.Store(address, true)
		return nil, errPostponed
	case r.count <= r.length:
		return r.await(ctx, network, address, r.firstWait, r.firstWait, func() { r.postponed.Store(address, true) })
	case r.count > 2*r.length: // For target_session_attrs=prefer-standby, pgx returns to an address that it has rejected.
		return r.dial(ctx, network, address)
	case !isPostponed:
		return nil, errTried
	}
	dialWait, wait := max(secondWait, r.firstWait), max(longWait, r.firstWait)
	if r.hasResponse.Load() {
		wait = dialWait
	}
	return r.await(ctx, network, address, dialWait, wait, func() { r.postponed.Delete(address) })
}

// await dials an address within dialWait, and closes the connection unless its first byte arrives within wait.
func (r *rounds) await(
	ctx context.Context, network, address string, dialWait, wait time.Duration, onSilence func(),
) (net.Conn, error) {
	explain := func(limited context.Context, err error) error {
		if deadline, _ := limited.Deadline(); time.Now().Before(deadline) { // The dialer may notice before the context.
			return err
		}
		r.hosts.silent.Store(address, true)
		onSilence()
		return errSilent
	}
	dialing, endDial := context.WithTimeout(ctx, dialWait)
	defer endDial()
	conn, err := r.dial(dialing, network, address)
	if err != nil {
		return nil, explain(dialing, err)
	}
	waiting, endWait := context.WithTimeout(ctx, wait)
	keep := context.AfterFunc(waiting, func() { _ = conn.Close() })
	return &awaitedConn{Conn: conn, afterFirstRead: func(err error) error {
		defer endWait()
		if isKept := keep(); err != nil || !isKept {
			return explain(waiting, err)
		}
		r.hosts.silent.Delete(address)
		r.hasResponse.Store(true)
		return nil
	}}, nil
}

type awaitedConn struct {
	net.Conn
	afterFirstRead func(error) error
}

func (c *awaitedConn) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	if report := c.afterFirstRead; report != nil {
		c.afterFirstRead, err = nil, report(err)
	}
	return count, err
}
