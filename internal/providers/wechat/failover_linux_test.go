package wechat_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
)

// dropPackets makes the kernel discard everything that arrives for one socket, as a firewall would.
func dropPackets(t *testing.T, socket any) {
	t.Helper()
	raw, err := socket.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}})
	}))
	require.NoError(t, err)
}

func TestPrimaryDomainDropsPackets(t *testing.T) {
	t.Parallel()
	charge := func(ctx context.Context, p *wechat.Provider) psp.Response {
		return p.Charge(ctx, order("order-2", 1000)).Response
	}
	query := func(ctx context.Context, p *wechat.Provider) psp.Response {
		return p.Query(ctx, trade("order-1", 1000)).Response
	}
	refund := func(ctx context.Context, p *wechat.Provider) psp.Response {
		return p.Refund(ctx, refundOf("r1", 300)).Response
	}
	for name, test := range map[string]struct {
		connected bool
		call      func(context.Context, *wechat.Provider) psp.Response
		verdict   psp.Verdict
	}{
		"charge on a new connection":   {false, charge, psp.Pending},
		"charge on an open connection": {true, charge, psp.Pending},
		"query on an open connection":  {true, query, psp.Succeeded},
		"refund on a new connection":   {false, refund, psp.Pending},
		"refund on an open connection": {true, refund, psp.InDoubt},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Go's listeners use Multipath TCP by default. It is turned off, because dropPackets needs a socket
			// filter, which Multipath TCP does not support.
			var plain net.ListenConfig
			plain.SetMultipathTCP(false)
			listener, err := plain.Listen(t.Context(), "tcp", "127.0.0.1:0")
			require.NoError(t, err)
			var simulator *pspsim.Simulator
			handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { simulator.Handler().ServeHTTP(w, r) })
			var accepted sync.Map
			primary := &httptest.Server{Listener: listener, Config: &http.Server{
				Handler: handler, ReadHeaderTimeout: time.Minute, ConnState: func(conn net.Conn, _ http.ConnState) { accepted.Store(conn, true) },
			}}
			primary.Start()
			t.Cleanup(primary.Close)
			backup := httptest.NewServer(handler)
			t.Cleanup(backup.Close)
			var provider *wechat.Provider
			provider, simulator, _ = setup(t, func(c *wechat.Config, _ *pspsim.Options) {
				c.BaseURL, c.BackupURL = primary.URL, backup.URL
				c.Client = &http.Client{Transport: &http.Transport{DisableKeepAlives: !test.connected}}
			})
			require.Equal(t, psp.Pending, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)

			dropPackets(t, listener)
			for conn := range accepted.Range {
				if test.connected {
					dropPackets(t, conn)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // what a server allows for sending
			defer cancel()
			start := time.Now()
			result := test.call(ctx, provider)
			t.Log("took", time.Since(start))
			require.NoError(t, ctx.Err())
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
		})
	}
}
