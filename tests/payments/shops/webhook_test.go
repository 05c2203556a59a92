//go:build slow

package shops

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestWebhooks(t *testing.T) {
	t.Parallel()
	forEachShop(t, func(_ *testing.T, w *world) {
		w.run("bad signatures and failed reads", w.rejectEvents)
		w.run("events that are not the shop's", w.acknowledgeEvents)
		w.run("dispute", w.disputeAndWin)
		w.run("partial refund", w.refundPart)
		w.run("payonce loses a refusal", w.loseRefusal)
		w.run("Alipay's query omits the passback metadata", w.omitPassback)
		w.run("the shop loses an order", w.loseOrder)
		if w.program == (checkout{}) {
			w.run("replay after a restore", w.replayAfterRestore)
		}
		w.requireRepeatsChangeNothing()
		w.run("another merchant's key has charged the order", w.chargeWithOtherKey)
	})
}

func formatEvent(kind, orderID string) string {
	return fmt.Sprintf(`{"kind":%q,"order_id":%q,"created_at":%[3]q,"payload":{"since":%[3]q}}`,
		kind, orderID, time.Now().Format(time.RFC3339Nano))
}

func (w *world) newPaidBuyer(provider string) *buyer {
	b := w.newBuyer(provider)
	b.offer = b.click(provider, "key")
	b.pay()
	return b
}

func (w *world) rejectEvents(t *testing.T) {
	b := w.newPaidBuyer("alipay")
	event := formatEvent("order_confirmation", b.readOrderID())
	require.Equal(t, http.StatusUnauthorized, w.sendEvent("whsec_YW5vdGhlciBzZWNyZXQ=", time.Now(), event))
	require.Equal(t, http.StatusUnauthorized, w.sendEvent(secret, time.Now().Add(-time.Hour), event))
	for body, status := range map[string]int{
		`{"status":"paid"}`:               http.StatusOK, // from a server that does not know the field deliverable
		`{"code":"database_unavailable"}`: http.StatusServiceUnavailable,
		`<html>no such site</html>`:       http.StatusNotFound,
	} {
		w.gate.fake("read", status, body)
		require.Equal(t, http.StatusInternalServerError, w.sendEvent(secret, time.Now(), event), body)
	}
	requireTally(paidOnly, b)

	w.setStock(0)
	w.gate.fake("refuse", http.StatusForbidden, `{"code":"not_permitted"}`)
	require.Equal(t, http.StatusInternalServerError, w.sendEvent(secret, time.Now(), event))
	w.gate.open()
	w.settle()
	requireTally(refunded, b)
}

func (w *world) acknowledgeEvents(t *testing.T) {
	const testOrder = "payonceverify1"
	got := w.api.Post(t.Context(), "/v1/charges", testOrder, `{"order_id":"`+testOrder+
		`","provider":"alipay","amount":1,"currency":"CNY","subject":"Test"}`)
	require.Equal(t, http.StatusCreated, got.Status, got)
	require.NoError(t, w.simulator.Act("alipay", w.prefix+testOrder, "pay"))
	w.await("the test order's event", func() bool {
		return w.count(w.payonceDB, "SELECT count(*) FROM payments.outbox WHERE order_id = $1", testOrder) > 0
	})
	for _, orderID := range []string{testOrder, "", "unknown", "a/b?c#d e%", "订单", ".."} {
		status := w.sendEvent(secret, time.Now(), formatEvent("a_later_kind", orderID))
		require.Equal(t, http.StatusNoContent, status, orderID)
	}
	w.settle()
}

func (w *world) disputeAndWin(t *testing.T) {
	b := w.newPaidBuyer("stripe")
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute"))
	b.awaitInOrder(`"deliverable":false`)
	w.settle()
	require.NotEqual(t, "shipped", b.readState())
	require.NoError(t, w.simulator.Act("stripe", b.readOrderID(), "dispute_won"))
	b.awaitInOrder(`"deliverable":true`)
	w.settle()
	requireTally(shipped, b)
}

func (w *world) refundPart(t *testing.T) {
	b := w.newPaidBuyer("alipay")
	require.Equal(t, http.StatusCreated, b.refund(1).Status)
	w.settle()
	requireTally(shipped, b)
}

func (w *world) loseRefusal(t *testing.T) {
	buyers := w.offerToAll()
	w.setStock(0)
	payAll(buyers)
	w.gate.fake("refuse", http.StatusOK, `{}`)
	w.settle()
	w.gate.open()
	requireTally(paidOnly, buyers...)
	require.Equal(t, http.StatusNoContent, w.sendEvent(secret, time.Now(), formatEvent("recovery_started", "")))
	w.settle()
	requireTally(refunded, buyers...)
}

// A status query reports the payment before Alipay's webhook does. A prefix does not prove that the payment is ours,
// so staff decide about its refund.
func (w *world) omitPassback(t *testing.T) {
	w.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
	defer w.simulator.SetWalletRules(pspsim.WalletRules{})
	w.gate.fake("notify", http.StatusServiceUnavailable, "")
	defer w.gate.open()
	b := w.newBuyer("alipay")
	b.offer = b.click("alipay", "key")
	w.setStock(0)
	b.tryToPay(b.offer)
	w.work()
	b.awaitInOrder(`"paid_charge_id"`)
	w.settle()
	requireTally(paidOnly, b)
	b.awaitInOrder(`"payment_status":"under_review"`)
	require.Equal(t, http.StatusCreated, b.refund(b.amount).Status)
	w.settle()
	requireTally(refunded, b)
}

// The confirmations stay undelivered, which raises an alert.
func (w *world) chargeWithOtherKey(t *testing.T) {
	other := w.api
	other.APIKey = "sk_test_mistyped"
	require.NoError(t, apikeys.Store(t.Context(), w.payonceDB, other.APIKey, "shpo", ""))
	for _, provider := range providers.Names() {
		id := "TEAother" + provider
		w.exec(w.shopDB, "INSERT INTO orders (id, sku, amount) SELECT $1, sku, 700 FROM products", id)
		got := other.Post(t.Context(), "/v1/charges", id,
			fmt.Sprintf(`{"order_id":%q,%s,"amount":700,"currency":"CNY","subject":"Tea"}`, id, nameProvider(provider)))
		require.Equal(t, http.StatusCreated, got.Status, got)
		(&buyer{world: w}).tryToPay(readOffer(got.Body))
		const confirmations = "SELECT count(*) FROM payments.outbox WHERE order_id = $1 AND delivered_at IS NULL"
		w.await("the confirmation", func() bool { return w.count(w.payonceDB, confirmations, id) == 1 })
		w.work()
		require.Equal(t, 1, w.count(w.payonceDB, confirmations, id), provider)
		w.await("the shop's log", func() bool { return strings.Contains(w.shop.ReadLog(), id) })
	}
}

// The event keeps failing, which raises an alert, until somebody puts the order back.
func (w *world) loseOrder(t *testing.T) {
	b := w.newPaidBuyer("wechat")
	id := b.readOrderID()
	w.exec(w.shopDB, "CREATE TABLE lost AS SELECT * FROM orders WHERE state = 'open'")
	w.exec(w.shopDB, "DELETE FROM orders WHERE state = 'open'")
	w.work()
	w.work()
	requireTally(paidOnly, b)
	require.Contains(t, w.shop.ReadLog(), id)
	w.exec(w.shopDB, "INSERT INTO orders SELECT * FROM lost")
	w.settle()
	requireTally(shipped, b)
}

// The backup is from before the decision, and the warehouse had not yet sent the parcel.
func (w *world) replayAfterRestore(t *testing.T) {
	b := w.newPaidBuyer("alipay")
	w.settle()
	w.exec(w.shopDB, "DELETE FROM shipments WHERE order_id = $1", b.readOrderID())
	w.exec(w.shopDB, "UPDATE orders SET state = 'open' WHERE id = $1", b.readOrderID())
	w.setStock(5)
	replay := exec.CommandContext(t.Context(), w.shop.Command[0], "replay")
	replay.Env = w.shop.Env
	output, err := replay.CombinedOutput()
	require.NoError(t, err, "%s", output)
	requireTally(shipped, b)
	require.Equal(t, 4, w.readStock())
}
