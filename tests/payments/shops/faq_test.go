//go:build slow

package shops

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
)

// The commands of docs/faq.md have the effects that its answers describe.
func TestCommandsOfTheFAQ(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t, checkout{}), t.Context()
	file := filepath.Join(t.TempDir(), "faq.md")
	page := strings.NewReplacer("http://127.0.0.1:8080", w.address, "sk_dev_payonce", apiKey).
		Replace(readPage(t, "docs/faq.md"))
	require.NoError(t, os.WriteFile(file, []byte(page), 0o600))
	_, err := process.Run(ctx, "", root+"scripts/follow-page.sh", file)
	require.NoError(t, err)

	type view struct {
		ExpiresAt    time.Time         `json:"expires_at"`
		PayableUntil time.Time         `json:"payable_until"`
		Next         map[string]string `json:"next_action"`
	}
	read := func(path string) (found view) {
		require.NoError(t, json.Unmarshal([]byte(w.api.Get(ctx, path).Body), &found))
		return found
	}
	readCharge := func(order string) view {
		listed := w.api.Get(ctx, "/v1/charges?order_id="+order).Body
		return read("/v1/charges/" + regexp.MustCompile(`ch_\w+`).FindString(listed))
	}
	awaitOrder := func(order, text string) {
		w.await(order+" with "+text, func() bool {
			_, err := w.payonce.Reconciler.Once(ctx)
			require.NoError(t, err)
			return strings.Contains(w.api.Get(ctx, "/v1/orders/"+order).Body, text)
		})
	}

	// The mini program's sheet accepts next_action as it is.
	expiring, sheet := readCharge("order-46"), readCharge("order-47").Next
	for _, parameter := range []string{"timeStamp", "nonceStr", "package", "signType", "paySign"} {
		require.NotEmpty(t, sheet[parameter], "wx.requestPayment needs %s", parameter)
	}
	body, err := json.Marshal(sheet)
	require.NoError(t, err)
	confirmed := apiclient.Client{URL: w.simulatorURL, Header: apiclient.JSON}.Post(ctx, "/wechat/sheet", "", string(body))
	require.Contains(t, confirmed.Body, ":ok")
	awaitOrder("order-47", `"deliverable":true`)

	// The code expires with its order. When that time has come, the order closes by itself.
	require.NotZero(t, expiring.PayableUntil)
	require.False(t, expiring.PayableUntil.After(read("/v1/orders/order-46").ExpiresAt))
	w.exec(w.payonceDB, `
		UPDATE payments.orders SET expires_at = now(), due_at = now() WHERE order_id = 'order-46';
		UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL`)
	awaitOrder("order-46", `"status":"closed"`)
	require.Equal(t, 1, w.count(w.payonceDB, "SELECT count(*) FROM payments.outbox WHERE kind = 'order_closed'"))
	(&buyer{world: w}).tryToPay(offer{Link: expiring.Next["code_url"]})
	require.Len(t, w.simulator.Ledger(), 1, "only the mini program's buyer has paid")
}
