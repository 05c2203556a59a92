package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Connections are the limits of the connections to the upstream.
type Connections struct {
	// Dial is the timeout for opening a connection.
	Dial time.Duration
	// Idle is how long an unused connection is kept. It must be shorter than the upstream's limit, or the upstream may
	// close a connection just as a request is sent.
	Idle time.Duration
}

// DefaultConnections keeps idle connections for less than gunicorn's 2 seconds, the shortest limit among common
// servers.
func DefaultConnections() Connections {
	return Connections{Dial: 5 * time.Second, Idle: time.Second}
}

// newTransport returns a transport that uses HTTP/1.1 and does not decompress bodies. It avoids HTTP/2 for two
// reasons: net/http would resend requests by itself, and on a connection that several requests share, the proxy
// could not tell whether a given request was sent.
func newTransport(limits Connections) *http.Transport {
	dialer := &net.Dialer{Timeout: limits.Dial, KeepAlive: 30 * time.Second}
	return &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, fmt.Errorf("connect to the upstream: %w", err)
			}
			return &countedConn{Conn: conn}, nil
		},
		DisableCompression:     true,
		TLSHandshakeTimeout:    limits.Dial,
		ExpectContinueTimeout:  time.Second,
		IdleConnTimeout:        limits.Idle,
		MaxIdleConns:           1024,
		MaxIdleConnsPerHost:    1024,
		MaxResponseHeaderBytes: 256 << 10,
	}
}

// newGRPCTransport returns a transport that uses HTTP/2, which gRPC needs. Without TLS, it speaks HTTP/2 from the
// first byte ("prior knowledge"). Guarded requests never use this transport.
func newGRPCTransport(limits Connections) *http.Transport {
	transport := newTransport(limits)
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	return transport
}

// isGRPC reports whether a request is gRPC. gRPC-Web does not count, because it needs no HTTP/2.
func isGRPC(r *http.Request) bool {
	kind := r.Header.Get("Content-Type")
	return r.ProtoMajor == 2 && strings.HasPrefix(kind, "application/grpc") && !strings.HasPrefix(kind, "application/grpc-web")
}

// buffers is a pool of copy buffers. Without it, httputil.ReverseProxy allocates 32 KB for every response.
type buffers struct{ pool sync.Pool }

// Get implements httputil.BufferPool.
func (b *buffers) Get() []byte {
	if buffer, ok := b.pool.Get().(*[32 << 10]byte); ok {
		return buffer[:]
	}
	return make([]byte, 32<<10)
}

// Put implements httputil.BufferPool.
func (b *buffers) Put(buffer []byte) { b.pool.Put((*[32 << 10]byte)(buffer)) }

// countedConn counts written bytes, which shows whether a failed request was sent.
type countedConn struct {
	net.Conn
	written atomic.Int64
	// retired means that the upstream may be about to close the connection. If a guarded request gets it anyway, it
	// becomes blocked. Nothing can then be written, so the request can move to another connection.
	retired, blocked atomic.Bool
}

var errRetired = errors.New("the connection is retired")

func (c *countedConn) Write(p []byte) (int, error) {
	if c.blocked.Load() {
		return 0, errRetired
	}
	// Count first, because a partial write also reaches the upstream.
	c.written.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// CloseWrite forwards a half-close on an upgraded connection.
func (c *countedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// sentWatch tracks whether a request was sent to the upstream.
type sentWatch struct {
	mu   sync.Mutex
	uses []use
	// avoidsRetired keeps the request off retired connections. Its body must be buffered.
	avoidsRetired bool
}

// use records a connection that the request got, and the connection's count of written bytes at that moment.
type use struct {
	conn   *countedConn
	before int64
}

func (s *sentWatch) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		conn := got.Conn
		if secured, ok := conn.(interface{ NetConn() net.Conn }); ok {
			conn = secured.NetConn()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if counted, ok := conn.(*countedConn); ok {
			counted.blocked.Store(s.avoidsRetired && counted.retired.Load())
			s.uses = append(s.uses, use{counted, counted.written.Load()})
			return
		}
		s.uses = append(s.uses, use{})
	}})
}

// retireAfter retires the request's connection after a 500. Servers such as uvicorn close the connection after an
// unhandled exception without announcing it, which would leave the next request on it in doubt.
func (s *sentWatch) retireAfter(response *http.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, use := range s.uses {
		if use.conn != nil && response.StatusCode == http.StatusInternalServerError {
			use.conn.retired.Store(true)
		}
	}
}

// isUnsent reports whether it is certain that no byte of the request was written.
//
// The argument "ended" is true if the transport failed without the request being cancelled, so it has stopped writing.
// After a cancellation it may still be writing, so a cancelled request counts as sent if it ever got a connection.
func (s *sentWatch) isUnsent(ended bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, use := range s.uses {
		if !ended || use.conn == nil || use.conn.written.Load() > use.before {
			return false
		}
	}
	return true
}
