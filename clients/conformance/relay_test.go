//go:build slow && unix

package conformance_test

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// traffic counts what an app sends to the database. A round trip starts with each message
// that follows a response, so pipelined statements count once.
type traffic struct{ trips, parses, namedParses int }

// relay forwards the PostgreSQL protocol and counts the traffic of all its connections.
type relay struct {
	mu   sync.Mutex
	seen traffic
}

// startRelay returns the URL of a relay to the database, or to a PgBouncer in front of it.
// The URL has a TCP port, which the JDBC driver needs.
func startRelay(t *testing.T, databaseURL string, pooled bool) (*relay, string) {
	config, err := pgx.ParseConfig(databaseURL)
	require.NoError(t, err)
	if pooled {
		pgtest.PgBouncer(t, config, "server_round_robin = 1\nserver_login_retry = 0.2\nignore_startup_parameters = extra_float_digits\n")
	}
	network, address := pgconn.NetworkAddress(config.Host, config.Port)
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	r := &relay{}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := (&net.Dialer{}).DialContext(t.Context(), network, address)
			if err != nil {
				_ = client.Close()
				continue
			}
			go r.forward(client, server)
		}
	}()
	relayed, err := url.Parse(databaseURL)
	require.NoError(t, err)
	relayed.Host, relayed.RawQuery = listener.Addr().String(), "sslmode=disable"
	return r, relayed.String()
}

func (r *relay) forward(client, server net.Conn) {
	disconnect := func() { _, _ = client.Close(), server.Close() }
	defer disconnect()
	var responded atomic.Bool
	go func() {
		defer disconnect()
		for buffer := make([]byte, 32<<10); ; {
			n, err := server.Read(buffer)
			responded.Store(true)
			if _, writeErr := client.Write(buffer[:n]); err != nil || writeErr != nil {
				return
			}
		}
	}()
	messages, out := bufio.NewReader(client), bufio.NewWriter(server)
	for {
		kind, message, err := readMessage(messages)
		if err != nil {
			return
		}
		r.mu.Lock()
		if responded.Swap(false) {
			r.seen.trips++
		}
		if kind == 'P' {
			r.seen.parses++
			if message[5] != 0 {
				r.seen.namedParses++
			}
		}
		r.mu.Unlock()
		if _, err := out.Write(message); err != nil || messages.Buffered() == 0 && out.Flush() != nil {
			return
		}
	}
}

// readMessage reads one message of a client. Startup messages have no type: they begin
// with their length, whose first byte is zero.
func readMessage(from *bufio.Reader) (kind byte, message []byte, err error) {
	head, err := from.Peek(5)
	if err != nil {
		return 0, nil, err
	}
	kind, size := head[0], binary.BigEndian.Uint32(head[1:])+1
	if kind == 0 {
		size = binary.BigEndian.Uint32(head)
	}
	message = make([]byte, size)
	_, err = io.ReadFull(from, message)
	return kind, message, err
}

// take returns the traffic since the last call.
func (r *relay) take() (seen traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen, r.seen = r.seen, traffic{}
	return seen
}

// tripBudget is the most round trips that a request may take.
type tripBudget struct {
	newKey, replay int
	// transaction is what the one-transaction form adds to the handler's own transaction.
	transaction int
	// transactionParses is the Parse messages that it adds on a direct connection.
	transactionParses int
}

// promisedTrips is the budget on a direct connection.
var promisedTrips = &tripBudget{newKey: 2, replay: 1, transaction: 3}

// measure returns the traffic of a request once five in a row have caused the same, acceptable
// traffic. New connections, health checks and the first uses of a statement add to some requests.
func (s *target) measure(t *testing.T, summary string, next func() request, accept func(traffic) bool) (last traffic) {
	t.Helper()
	for sent, streak := 0, 0; streak < 5; sent++ {
		r := next()
		require.Less(t, sent, 300, "%s (%s) causes %+v", r.path, summary, last)
		s.send(t.Context(), r).expect(t, summary)
		seen := s.relay.take()
		if streak++; seen != last || seen.trips == 0 || !accept(seen) {
			streak = 0
		}
		last = seen
	}
	return last
}

func checkRoundTrips(t *testing.T, s *target) {
	create := func(path string) func() request { return func() request { return newRequest(path) } }
	// Behind a pooler, the next statement may reach a server that has not seen a named one.
	within := func(trips int) func(traffic) bool {
		return func(seen traffic) bool {
			return seen.trips <= trips && seen.namedParses == 0 && (seen.parses > 0) == s.pooled
		}
	}
	first := s.measure(t, "204", create("/capture"), within(s.trips.newKey))
	r := newRequest("/capture")
	s.expect(t, r, "204")
	replay := s.measure(t, "204 replay", func() request { return r }, within(s.trips.replay))

	// The baseline is taken after a warm-up, so that it cannot make the budget larger.
	for range 20 {
		s.expect(t, newRequest("/own-transaction"), "204")
	}
	own := s.measure(t, "204", create("/own-transaction"), func(seen traffic) bool { return seen.namedParses == 0 || s.pooled })
	joined := s.measure(t, "204", create("/one-transaction"), func(seen traffic) bool {
		return seen.trips <= own.trips+s.trips.transaction && (s.pooled || seen.parses <= own.parses+s.trips.transactionParses)
	})
	t.Logf("new key %+v, replay %+v, own transaction %+v, one transaction %+v", first, replay, own, joined)
}
