//go:build slow

package shops

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/rig/apiclient"
)

// buyer has one order. Each order has a price of its own, by which the ledger's entries are told apart.
type buyer struct {
	*world
	browser  apiclient.Client
	path     string
	provider string
	amount   int64
	offer    offer
}

// newBuyer opens the shop while it has stock. Click Pay before the next buyer comes, who changes the price.
func (w *world) newBuyer(provider string) *buyer {
	w.t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(w.t, err)
	header := apiclient.Form.Clone()
	header.Set("Origin", w.shop.URL())
	b := &buyer{
		world: w, provider: provider, amount: int64(1000 + len(w.buyers)),
		browser: apiclient.Client{
			URL: w.shop.URL(), Header: header, HTTP: &http.Client{Jar: jar, Transport: newConnections},
		},
	}
	w.buyers = append(w.buyers, b)
	w.exec(w.shopDB, "UPDATE products SET price = $1, stock = greatest(stock, 1)", b.amount)
	b.path = w.program.visit(b)
	return b
}

// offerToAll returns a buyer for each provider, who has clicked Pay but has not paid.
func (w *world) offerToAll() (buyers []*buyer) {
	w.t.Helper()
	for _, provider := range providers.Names() {
		b := w.newBuyer(provider)
		b.offer = b.click(provider, "key")
		buyers = append(buyers, b)
	}
	return buyers
}

// click clicks Pay, and repeats the request for as long as the shop asks for that.
func (b *buyer) click(provider, key string) (offered offer) {
	b.t.Helper()
	var got apiclient.Response
	b.await("a response to Pay", func() bool {
		offered, got = b.program.pay(b, provider, key)
		return !got.WantsSameKey() && got.Status != http.StatusServiceUnavailable
	})
	require.NotZero(b.t, offered, got)
	return offered
}

// tryToPay pays at the provider, which may have closed the offer.
func (b *buyer) tryToPay(offered offer) {
	if intent, _, isCard := strings.Cut(offered.Secret, "_secret_"); isCard {
		_ = b.simulator.Act("stripe", intent, "pay")
		return
	}
	require.NoError(b.t, apiclient.Client{Header: apiclient.Form}.Post(b.t.Context(), offered.Link, "", "do=pay").Err)
}

// pay pays, and waits until payonce has heard of it.
func (b *buyer) pay() {
	b.t.Helper()
	b.tryToPay(b.offer)
	b.awaitInOrder(`"paid_charge_id"`)
}

func payAll(buyers []*buyer) {
	for _, b := range buyers {
		b.pay()
	}
}

func (b *buyer) readOrderID() (id string) {
	b.t.Helper()
	require.NoError(b.t, b.shopDB.QueryRow(b.t.Context(), "SELECT id FROM orders WHERE amount = $1", b.amount).Scan(&id))
	return id
}

// awaitInOrder waits until payonce's order contains a text.
func (b *buyer) awaitInOrder(text string) {
	b.t.Helper()
	path := "/v1/orders/" + b.readOrderID()
	b.await(b.provider+" "+text, func() bool { return strings.Contains(b.api.Get(b.t.Context(), path).Body, text) })
}

// readState opens the status page, which syncs the order. It returns the state in the tutorial's words.
func (b *buyer) readState() string {
	b.t.Helper()
	got := b.program.look(b)
	require.Equal(b.t, http.StatusOK, got.Status, got)
	var page struct{ State string }
	require.NoError(b.t, json.Unmarshal([]byte(got.Body), &page))
	inTutorial := map[string]string{
		"": "waiting", "unpaid": "waiting", "returning": "refunding", "returned": "refunded", "held": "under_review",
	}
	return cmp.Or(inTutorial[page.State], page.State)
}

// tally is what has become of one order.
type tally struct{ charges, refunds, shipments int }

var (
	paidOnly = tally{charges: 1}
	shipped  = tally{charges: 1, shipments: 1}
	refunded = tally{charges: 1, refunds: 1}
)

func (b *buyer) countAll() (found tally) {
	b.t.Helper()
	for _, entry := range b.simulator.Ledger() {
		switch {
		case entry.Amount != b.amount:
		case entry.Kind == "charge":
			found.charges++
		case entry.Kind == "refund":
			found.refunds++
		}
	}
	found.shipments = b.count(b.shopDB,
		"SELECT count(*) FROM shipments JOIN orders ON id = order_id WHERE amount = $1", b.amount)
	return found
}

func requireTally(want tally, buyers ...*buyer) {
	for _, b := range buyers {
		b.t.Helper()
		require.Equal(b.t, want, b.countAll(), b.provider)
	}
}

// refund is a refund by the shop's staff.
func (b *buyer) refund(amount int64) apiclient.Response {
	id := b.readOrderID()
	body := fmt.Sprintf(`{"order_id":%q,"refund_id":"staff%d","amount":%d}`, id, b.amount, amount)
	return b.api.Post(b.t.Context(), "/v1/refunds", "refund-"+id, body)
}
