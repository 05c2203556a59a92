package httpclient_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpclient"
)

// pipes is a listener whose connections are in memory, so that the test can use a virtual clock.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error { close(p); return nil }
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

// hop drops what the client writes once it is silent.
type hop struct {
	net.Conn
	silent atomic.Bool
}

func (h *hop) Write(data []byte) (int, error) {
	if h.silent.Load() {
		return len(data), nil
	}
	return h.Conn.Write(data)
}

// route leads from a copy of the transport to a server that takes a fixed time to respond.
type route struct {
	transport *http.Transport
	mu        sync.Mutex
	hops      []*hop
}

func newRoute(t *testing.T, protocols *http.Protocols, delay time.Duration) *route {
	listener := make(pipes)
	server := &http.Server{Protocols: protocols, ReadHeaderTimeout: time.Hour}
	server.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(delay) })
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })

	r := &route{transport: httpclient.Transport.(*http.Transport).Clone()}
	r.transport.Protocols, r.transport.Proxy = protocols, nil
	r.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener <- far
		r.mu.Lock()
		defer r.mu.Unlock()
		r.hops = append(r.hops, &hop{Conn: near})
		return r.hops[len(r.hops)-1], nil
	}
	return r
}

func (r *route) post(ctx context.Context, timeout time.Duration) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://provider.invalid", nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Transport: r.transport, Timeout: timeout}).Do(request)
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, response.Body)
	return response.Body.Close()
}

func TestSilentConnectionIsReplacedAndASlowOneIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var http2 http.Protocols
		http2.SetUnencryptedHTTP2(true)
		r := newRoute(t, &http2, time.Minute)
		post := func() error { return r.post(t.Context(), 80*time.Second) }

		require.NoError(t, post())
		require.Len(t, r.hops, 1)
		r.hops[0].silent.Store(true)
		began := time.Now()
		require.Error(t, post(), "a request whose result is unknown must not be sent again")
		require.Equal(t, 15*time.Second, time.Since(began))
		require.NoError(t, post())
		require.Greater(t, len(r.hops), 1) // Without TLS, net/http may also dial a connection that it then discards.
	})
}

func TestPoolOfSilentHTTP1ConnectionsEmptiesWithinAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 20 * time.Second
		var http1 http.Protocols
		http1.SetHTTP1(true)
		r := newRoute(t, &http1, time.Second)
		var peak sync.WaitGroup
		for range 20 {
			peak.Go(func() { assert.NoError(t, r.post(t.Context(), timeout)) })
		}
		peak.Wait()
		require.Len(t, r.hops, 20)
		for _, open := range r.hops {
			open.silent.Store(true)
		}

		began := time.Now()
		require.Error(t, r.post(t.Context(), timeout))
		for r.post(t.Context(), timeout) != nil {
			require.Less(t, time.Since(began), time.Minute)
		}
		require.NoError(t, r.post(t.Context(), timeout))
		require.Len(t, r.hops, 21)
	})
}
