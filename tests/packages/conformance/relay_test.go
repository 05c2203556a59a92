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
	"github.com/payonce/payonce/internal/testkit/relay"
)

const cancelRequestCode = 80877102

// traffic counts what an app sends to the database. A round trip begins when the app sends a message after receiving a
// response, so pipelined statements count as one. A statement outside a transaction counts as a commit.
type traffic struct{ trips, commits, parses, namedParses int }

// databaseRelay is a proxy between one app process and PostgreSQL. It parses the protocol, to count traffic and to
// simulate failures.
// See https://www.postgresql.org/docs/current/protocol-message-formats.html.
type databaseRelay struct {
	// beforeTrip runs before each round trip is forwarded.
	beforeTrip atomic.Pointer[func()]
	// losesCommit, if set, drops the server's reply to the next COMMIT and closes that connection. The commit
	// succeeds, but the app cannot know that.
	losesCommit atomic.Bool
	// losesCancels drops each CancelRequest, which some drivers send when a connection breaks.
	losesCancels atomic.Bool

	mu       sync.Mutex
	seen     traffic
	sessions map[*session]io.Closer
}

// session is the state of one connection. The relay's mutex protects it.
type session struct{ responded, uncommitted, inTransaction bool }

// findUpstream returns the address of the database, or of a new PgBouncer in front of it.
func findUpstream(t *testing.T, databaseURL string, pooled bool) string {
	config, err := pgx.ParseConfig(databaseURL)
	require.NoError(t, err)
	if pooled {
		pgtest.PgBouncer(t, config, "server_round_robin = 1\nserver_login_retry = 0.2\nignore_startup_parameters = extra_float_digits\n")
	}
	_, address := pgconn.NetworkAddress(config.Host, config.Port)
	return address
}

// startRelay starts a relay to upstream. It also returns databaseURL, changed to connect through that relay.
func startRelay(t *testing.T, databaseURL, upstream string) (*databaseRelay, string) {
	r := &databaseRelay{sessions: map[*session]io.Closer{}}
	listener, err := relay.Intercept(t.Context(), func() (requests, responses relay.Copier) {
		c := &session{}
		return func(to io.Writer, from io.Reader) (int64, error) { return 0, r.copyRequests(c, to, from.(net.Conn)) },
			func(to io.Writer, from io.Reader) (int64, error) { return 0, r.copyResponses(c, to, from) }
	}, upstream)
	require.NoError(t, err)
	t.Cleanup(listener.Close)
	relayed, err := url.Parse(databaseURL)
	require.NoError(t, err)
	relayed.Host, relayed.RawQuery = listener.Address(), "sslmode=disable"
	return r, relayed.String()
}

func (r *databaseRelay) copyRequests(c *session, to io.Writer, from net.Conn) error {
	r.mu.Lock()
	r.sessions[c] = from
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.sessions, c)
	}()
	return copyMessages(to, bufio.NewReader(from), func(kind byte, body []byte) bool {
		if hook := r.beforeTrip.Load(); r.countRequest(c, kind, body) && hook != nil {
			(*hook)()
		}
		isCancel := kind == 0 && binary.BigEndian.Uint32(body) == cancelRequestCode
		return !isCancel || !r.losesCancels.Load()
	})
}

func (r *databaseRelay) countRequest(c *session, kind byte, body []byte) (startsTrip bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	startsTrip, c.responded = c.responded && kind != 'X', false // Terminate has no response.
	if startsTrip {
		r.seen.trips++
	}
	if kind == 'P' {
		r.seen.parses++
		if body[0] != 0 {
			r.seen.namedParses++
		}
	}
	return startsTrip
}

func (r *databaseRelay) copyResponses(c *session, to io.Writer, from io.Reader) error {
	messages := bufio.NewReader(from)
	if first, _ := messages.Peek(1); string(first) == "N" { // The server refuses TLS with a single byte.
		if _, err := io.CopyN(to, messages, 1); err != nil {
			return err
		}
	}
	return copyMessages(to, messages, func(kind byte, body []byte) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		c.responded = true
		switch {
		case kind == 'C' && string(body) == "COMMIT\x00":
			r.seen.commits++
			c.uncommitted = false
			return !r.losesCommit.Swap(false)
		case kind == 'C':
			c.uncommitted = string(body) != "ROLLBACK\x00"
		case kind == 'Z':
			if c.inTransaction = body[0] != 'I'; c.uncommitted && !c.inTransaction {
				r.seen.commits++
			}
			c.uncommitted = false
		}
		return true
	})
}

// copyMessages forwards messages until the connection ends or the callback returns false.
func copyMessages(to io.Writer, from *bufio.Reader, allow func(kind byte, body []byte) bool) error {
	for out := bufio.NewWriter(to); ; {
		head, err := from.Peek(5)
		if err != nil {
			return err
		}
		kind, bodyStart, size := head[0], 5, binary.BigEndian.Uint32(head[1:])+1
		if kind == 0 { // A startup message has no type. It begins with its length, whose first byte is zero.
			bodyStart, size = 4, binary.BigEndian.Uint32(head)
		}
		message := make([]byte, size)
		if _, err := io.ReadFull(from, message); err != nil {
			return err
		}
		if !allow(kind, message[bodyStart:]) {
			return net.ErrClosed
		}
		if _, err = out.Write(message); err == nil && from.Buffered() == 0 {
			err = out.Flush()
		}
		if err != nil {
			return err
		}
	}
}

// take returns the traffic since the last call.
func (r *databaseRelay) take() (seen traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen, r.seen = r.seen, traffic{}
	return seen
}

func (r *databaseRelay) countConnections() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.sessions)
}

// cutTransactions closes the connections that are in a transaction, and returns their number.
func (r *databaseRelay) cutTransactions() (cut int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, conn := range r.sessions {
		if c.inTransaction && conn.Close() == nil {
			cut++
		}
	}
	return cut
}
