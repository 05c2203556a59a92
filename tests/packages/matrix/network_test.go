//go:build matrix && unix

package matrix_test

import (
	"bytes"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/relay"
)

// These are parts of PostgreSQL's replies.
const commitReply, readyAndIdle = "COMMIT\x00", "Z\x00\x00\x00\x05I"

// network carries one process's database connections, and can delay, drop or cut their packets.
type network struct {
	*relay.Relay
	// trips counts round trips, and commits counts each COMMIT and each other reply that leaves no transaction open.
	trips, commits atomic.Int64
	// isDistant delays replies, so that pipelined packets leave before one arrives and count as one round trip.
	isDistant atomic.Bool

	mu    sync.Mutex
	links map[*link]io.Closer
	traps []trap
}

// link is one connection.
type link struct {
	// hasReplied means that the app's next packet begins a round trip.
	hasReplied atomic.Bool
	// isForgotten drops all packets without telling either side.
	isForgotten atomic.Bool
	// servedOccupy means that the route /occupy has used the connection, so it belongs to the app's pool.
	servedOccupy atomic.Bool
	// fatalReply cuts the connection instead of delivering the next reply that contains this text.
	fatalReply atomic.Pointer[string]
}

// trap runs once, before the next packet from the app that contains its text is delivered.
type trap struct {
	text   string
	spring func(*link)
}

type writerFunc func([]byte) (int, error)

func (write writerFunc) Write(packet []byte) (int, error) { return write(packet) }

func startNetwork(t *testing.T, database string) *network {
	n := &network{links: map[*link]io.Closer{}}
	var err error
	n.Relay, err = relay.Intercept(t.Context(), func() (requests, responses relay.Copier) {
		l := &link{}
		return func(to io.Writer, from io.Reader) (int64, error) { return n.copyRequests(l, to, from) },
			func(to io.Writer, from io.Reader) (int64, error) { return n.copyReplies(l, to, from) }
	}, database)
	require.NoError(t, err)
	return n
}

func (n *network) copyRequests(l *link, to io.Writer, from io.Reader) (int64, error) {
	n.mu.Lock()
	n.links[l] = from.(net.Conn)
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.links, l)
	}()
	return io.Copy(writerFunc(func(packet []byte) (int, error) {
		if l.isForgotten.Load() {
			return len(packet), nil
		}
		const terminate = 'X' // This message gets no reply.
		if l.hasReplied.Swap(false) && packet[0] != terminate {
			n.trips.Add(1)
		}
		if bytes.Contains(packet, []byte("pg_advisory_xact_lock_shared(1)")) {
			l.servedOccupy.Store(true)
		}
		var springing sync.WaitGroup // The proxy sends several keys in one packet, and their delays must not add up.
		for _, found := range n.takeTraps(packet) {
			springing.Go(func() { found.spring(l) })
		}
		springing.Wait()
		return to.Write(packet)
	}), from)
}

func (n *network) copyReplies(l *link, to io.Writer, from io.Reader) (int64, error) {
	return io.Copy(writerFunc(func(packet []byte) (int, error) {
		if text := l.fatalReply.Load(); text != nil && bytes.Contains(packet, []byte(*text)) {
			return 0, net.ErrClosed
		}
		if n.isDistant.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		l.hasReplied.Store(true)
		count := func(text string) int64 { return int64(bytes.Count(packet, []byte(text))) }
		n.commits.Add(count(commitReply) + count(readyAndIdle) - count(commitReply+readyAndIdle))
		return to.Write(packet)
	}), from)
}

func (n *network) setTrap(text string, spring func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traps = append(n.traps, trap{text, spring})
}

// setLaterTrap is setTrap, but first lets the given number of matching packets pass.
func (n *network) setLaterTrap(skipped int, text string, spring func(*link)) {
	if skipped == 0 {
		n.setTrap(text, spring)
	} else {
		n.setTrap(text, func(*link) { n.setLaterTrap(skipped-1, text, spring) })
	}
}

func (n *network) takeTraps(packet []byte) (found []trap) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traps = slices.DeleteFunc(n.traps, func(t trap) bool {
		matches := bytes.Contains(packet, []byte(t.text))
		if matches {
			found = append(found, t)
		}
		return matches
	})
	return found
}

// clearTraps removes the traps that have not sprung, and returns their number.
func (n *network) clearTraps() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	count := len(n.traps)
	n.traps = nil
	return count
}

func (n *network) cut(selects func(*link) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l, conn := range n.links {
		if selects(l) {
			_ = conn.Close()
		}
	}
}

func (n *network) forget(selects func(*link) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.links {
		l.isForgotten.Store(selects(l))
	}
}

func isOutsideAppPool(l *link) bool { return !l.servedOccupy.Load() }
