package httpclient_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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

func TestSilentConnectionIsReplacedAndASlowOneIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var http2 http.Protocols
		http2.SetUnencryptedHTTP2(true)
		listener := make(pipes)
		server := &http.Server{Protocols: &http2, ReadHeaderTimeout: time.Hour}
		server.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Minute) })
		go func() { _ = server.Serve(listener) }()
		defer func() { _ = server.Close() }()

		var hops []*hop
		transport := httpclient.Transport.(*http.Transport).Clone()
		transport.Protocols, transport.Proxy = &http2, nil
		transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			listener <- far
			hops = append(hops, &hop{Conn: near})
			return hops[len(hops)-1], nil
		}
		post := func() error {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://provider.invalid", nil)
			require.NoError(t, err)
			response, err := (&http.Client{Transport: transport, Timeout: 80 * time.Second}).Do(request)
			if err != nil {
				return err
			}
			_, _ = io.Copy(io.Discard, response.Body)
			return response.Body.Close()
		}

		require.NoError(t, post())
		require.Len(t, hops, 1)
		hops[0].silent.Store(true)
		began := time.Now()
		require.Error(t, post(), "a request whose result is unknown must not be sent again")
		require.Equal(t, 15*time.Second, time.Since(began))
		require.NoError(t, post())
		require.Len(t, hops, 2)
	})
}
