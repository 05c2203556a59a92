//go:build slow

package upgrade

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/lab/stage"
)

// TestWorkInDoubt: the released version charged and refunded at each provider and got
// no answer. The new one ends that under the numbers and keys that it had there, so
// that no money moves again. One refund has the number of a charge.
func TestWorkInDoubt(t *testing.T) {
	t.Parallel()
	r := startReleased(t)
	charge := func(orderID, provider, currency string) map[string]any {
		request := stage.Charge(orderID, provider, 1000, currency)
		if provider == "alipay" {
			request["method"] = "native"
		}
		return request
	}
	post := func(path, key string, request map[string]any) call {
		body, err := json.Marshal(request)
		require.NoError(t, err)
		return call{Method: http.MethodPost, Path: path, Key: key, Body: string(body)}
	}
	until := func(c call, want int) {
		t.Helper()
		var got answer
		require.Eventually(t, func() bool {
			var err error
			got, err = c.send(t.Context(), r.servers[0])
			return err == nil && got.Status == want
		}, time.Minute, 200*time.Millisecond, "%s: %v", c.Key, &got)
	}
	arm := func(provider, op, fault string, times int) {
		t.Helper()
		require.NoError(t, r.simulator.Arm(pspsim.Fault{Provider: provider, Op: op, Fault: fault, Times: times}))
	}
	var doubtful []call
	for provider, currency := range map[string]string{"alipay": "CNY", "wechat": "CNY", "stripe": "USD", "2c2p": "SGD"} {
		paid, unclear := "paid"+provider, "unclear"+provider
		until(post("/v1/charges", "charge-"+paid, charge(paid, provider, currency)), http.StatusCreated)
		var chargeID string
		require.Eventually(t, func() bool {
			err := r.db.Conn(t).QueryRow(t.Context(),
				"SELECT paid_charge_id FROM payments.orders WHERE order_id = $1 AND paid_charge_id IS NOT NULL", paid).Scan(&chargeID)
			return err == nil
		}, time.Minute, 200*time.Millisecond, paid)
		refund := post("/v1/refunds", "refund-"+paid, map[string]any{"order_id": paid, "refund_id": chargeID, "amount": 300})
		doubted := post("/v1/charges", "charge-"+unclear, charge(unclear, provider, currency))
		arm(provider, "query", "drop_after", 1000)
		arm(provider, "refund", "drop_after", 1)
		arm(provider, "charge", "drop_after", 1)
		until(refund, http.StatusGatewayTimeout)
		until(doubted, http.StatusGatewayTimeout)
		doubtful = append(doubtful, refund, doubted)
	}
	for i := range r.running {
		r.running[i].Kill()
	}
	r.command(r.newer, "migrate")
	r.simulator.Disarm()
	for i := range r.running {
		require.NoError(t, r.start(i, r.newer))
	}
	for _, c := range doubtful {
		until(c, http.StatusCreated)
	}
	moved := map[string]int{}
	for _, entry := range r.simulator.Ledger() {
		moved[entry.Kind+" "+entry.OutTradeNo]++
	}
	require.Len(t, moved, 12)
	for what, times := range moved {
		require.Equal(t, 1, times, what)
	}
}
