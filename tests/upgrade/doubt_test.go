//go:build slow

package upgrade

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/tier"
)

// A server of an old release leaves a charge and a refund in doubt at each provider. A release older than schema 12
// also records some refunds as failed, which the providers then apply after all. After the upgrade, the current
// version must finish each of these charges and refunds under its original reference, so that no money moves twice.
//
// The old server only writes the data, and is stopped before the upgrade. Each change tries the last release, and the
// nightly run all of them.
func TestWorkInDoubt(t *testing.T) {
	releases := slices.DeleteFunc(slices.Clone(Releases), func(r Release) bool {
		return !tier.Includes(r == lastRelease)
	})
	forEachRelease(t, releases, func(t *testing.T, release Release) {
		r := startReleased(t, release)
		s := &scenario{t: t, release: release, server: r.servers[0], simulator: r.simulator.URL()}
		resend := r.capture2C2P()
		var unfinished []call
		failed := map[string]call{}
		want, refundIDs := map[string]int64{}, map[string]string{}
		for provider := range currencies {
			// A release with a schema version below 12 can mark a refund as failed, and the provider may still pay it
			// afterwards. Later releases leave such a refund's outcome open instead. Skip 2C2P for the release with
			// schema version 3: it cannot query 2C2P's refunds, so it never marks one as failed.
			if late := "late" + provider; release.Schema < 12 && (provider != "2c2p" || release.Schema > 3) {
				failed[late] = s.leaveFailedRefund(provider)
				if provider == "2c2p" { // 2C2P learns the refund's reference only from the request, so resend the request
					resend()
				} else {
					require.NoError(t, r.simulator.GiveBack(pspsim.Refund{Provider: provider, OutTradeNo: late, RefundNo: late + "1", Amount: 300}))
				}
				want["charge "+late], want["refund "+late] = 1000, 300
			}
			refundIDs[provider] = "paid" + provider + "1"
			if chargeID := s.pay("paid"+provider, provider); release.Schema == 3 {
				refundIDs[provider] = chargeID // charges and refunds had separate tables, so their IDs could collide
			}
		}
		acceptWebhooks := func() {}
		if release.Schema >= 12 {
			acceptWebhooks = failWebhooks(t, r.db.Conn(t))
		}
		for provider, refundID := range refundIDs {
			unfinished = append(unfinished, s.leaveInDoubt(provider, "paid"+provider, refundID)...)
			want["charge paid"+provider], want["refund paid"+provider], want["charge unclear"+provider] = 1000, 300, 1000
		}
		for _, server := range r.running {
			server.Kill()
		}
		acceptWebhooks()
		require.Equal(t, want, r.sumLedger(), "before the upgrade")
		runCommand(t, r.db, r.newer, "migrate")
		r.simulator.Disarm()
		require.NoError(t, r.start(0, r.newer))

		for order, retry := range failed {
			s.poll(retry, http.StatusConflict, `"code":"refund_exists"`)
			s.poll(orderCall(order), http.StatusOK, `"refunded":300`)
		}
		for _, c := range unfinished {
			s.poll(c, http.StatusCreated, "")
		}
		require.Equal(t, want, r.sumLedger())
	})
}

func (r *rolling) sumLedger() map[string]int64 {
	moved := map[string]int64{}
	for _, entry := range r.simulator.Ledger() {
		moved[entry.Kind+" "+entry.OutTradeNo] += entry.Amount
	}
	return moved
}

// capture2C2P restarts the first server so that its refund requests to 2C2P pass through a gateway that records them.
// resend delivers the recorded requests again, as if they had been delayed.
func (r *rolling) capture2C2P() (resend func()) {
	const path = "/2c2p/PaymentAction/2.0/action"
	simulator := r.simulator.Handler()
	captured := make(chan *http.Request, 10)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		again := request.Clone(context.WithoutCancel(request.Context()))
		request.Body, again.Body = io.NopCloser(bytes.NewReader(body)), io.NopCloser(bytes.NewReader(body))
		select {
		case captured <- again:
		default:
		}
		simulator.ServeHTTP(w, request)
	}))
	r.t.Cleanup(gateway.Close)
	r.environment = []string{"PAYONCE_2C2P_MAINTENANCE_URL=" + gateway.URL + path}
	r.running[0].Kill()
	require.NoError(r.t, r.start(0, r.released))
	return func() {
		for range len(captured) {
			simulator.ServeHTTP(httptest.NewRecorder(), <-captured)
		}
	}
}
