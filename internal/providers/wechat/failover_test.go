package wechat_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
)

// twoDomains serves one simulator at a primary and a backup address. Connections to an address fail while primaryDown
// or backupDown is set for it.
type twoDomains struct {
	provider                *wechat.Provider
	simulator               *pspsim.Simulator
	primaryDown, backupDown atomic.Bool
	backupCalls             atomic.Int32
}

func newTwoDomains(t *testing.T) *twoDomains {
	t.Helper()
	d := &twoDomains{}
	backup := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.backupCalls.Add(1)
		d.simulator.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(backup.Close)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		down := &d.primaryDown
		if address == backup.Listener.Addr().String() {
			down = &d.backupDown
		}
		if down.Load() {
			return nil, &net.OpError{Op: "dial", Err: errors.New("no route to host")}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	d.provider, d.simulator, _ = setup(t, func(c *wechat.Config, _ *pspsim.Options) {
		c.BackupURL, c.Client = backup.URL, &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	})
	return d
}

func TestUnsentRequestGoesToTheOtherDomain(t *testing.T) {
	t.Parallel()
	d := newTwoDomains(t)
	d.primaryDown.Store(true)
	require.Equal(t, psp.Pending, d.provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.EqualValues(t, 1, d.backupCalls.Load())

	d.backupDown.Store(true)
	require.Equal(t, psp.Transient, d.provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)

	d.primaryDown.Store(false)
	require.Equal(t, psp.Succeeded, d.provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Len(t, d.simulator.Ledger(), 1)
}

func TestSentRequestStaysInDoubtAtEitherDomain(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"drop_after", "error_after"} {
		for backupCalls, primaryDown := range []bool{false, true} {
			d := newTwoDomains(t)
			d.provider.Charge(t.Context(), order("order-1", 1000))
			d.primaryDown.Store(primaryDown)
			require.NoError(t, d.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "refund", Fault: fault}))
			require.Equal(t, psp.InDoubt, d.provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
			require.Equal(t, 1, d.simulator.Requests()["wechat/refund"])

			require.Equal(t, psp.Succeeded, d.provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict)
			require.EqualValues(t, backupCalls+1, d.backupCalls.Load(), "the query goes to the backup")
		}
	}
}
