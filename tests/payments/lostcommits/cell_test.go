//go:build slow

package lostcommits

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

const price = 1000

// method is a way to pay. TestLostCommits is a table with a column for each method and a row for each situation.
type method struct{ name, provider, fields string }

var (
	alipay   = method{"Alipay QR", "alipay", `,"method":"precreate"`}
	wechat   = method{"WeChat Pay", "wechat", ""}
	card     = method{"Stripe card", "stripe", `,"payment_method":"pm_card_visa"`}
	checkout = method{"Stripe Checkout", "stripe", `,"method":"checkout","return_url":"https://shop.example/"`}
	twoctwop = method{"2C2P", "2c2p", ""}

	methods = []method{alipay, wechat, card, checkout, twoctwop}
)

// body returns a charge request. It uses the order ID as the subject, so that the test can find the order's trades.
func (m method) body(orderID string) string {
	return fmt.Sprintf(`{"order_id":%q,"subject":%[1]q,"provider":%q,"amount":%d,"currency":"CNY"%s}`, orderID, m.provider, price, m.fields)
}

// cell is one order in TestLostCommits. It goes through one situation with one payment method.
type cell struct {
	*world
	situation situation
	method    method
	orderID   string
	// pages has the payment page that the buyer was shown for each charge request, or nil if there was none.
	pages []*pspsim.Trade
}

func (c *cell) run(steps string) {
	c.t.Helper()
	other := wechat
	if c.method == wechat {
		other = alipay
	}
	actions := map[string]func(){
		"order": func() { c.post("/v1/orders", fmt.Sprintf(`"amount":%d,"currency":"CNY"`, price)) },
		"decline": func() {
			c.armFault("charge", "decline")
			got := c.sendOnce(http.MethodPost, "/v1/charges", c.orderID+"-declined", c.method.body(c.orderID))
			// A request for a payment page carries no card, so its refusal is no decline.
			require.Contains(c.t, []int{http.StatusPaymentRequired, http.StatusBadGateway}, got.HTTPStatus)
		},
		"charge":           func() { c.charge("first", c.method) },
		"charge_new_key":   func() { c.charge("second", c.method) },
		"charge_elsewhere": func() { c.charge("other", other) },
		"charge_beside": func() { // the first page cannot be closed
			c.armFault("close", "error_before")
			c.charge("other", other)
			c.simulator.Disarm()
		},
		"pay":          func() { c.pay(c.pages[len(c.pages)-1]) },
		"pay_first":    func() { c.pay(c.pages[0]) },
		"poll":         func() { c.readOrder() },
		"cancel":       func() { c.send(http.MethodPost, "/v1/orders/"+c.orderID+"/cancel", c.orderID+"-cancel", "") },
		"refund_named": func() { c.post("/v1/refunds", `"amount":300,"refund_id":"r`+c.orderID+`"`) },
		"refund":       func() { c.post("/v1/refunds", `"amount":300`) },
		"refund_all":   func() { c.post("/v1/refunds", fmt.Sprint(`"amount":`, price)) },
	}
	for step := range strings.FieldsSeq(steps) {
		actions[step]()
		c.deliverWebhooks()
	}
}

func (c *cell) armFault(op, fault string) {
	require.NoError(c.t, c.simulator.Arm(pspsim.Fault{Provider: c.method.provider, Op: op, Fault: fault}))
}

func (c *cell) post(path, fields string) {
	c.send(http.MethodPost, path, c.orderID+path, `{"order_id":"`+c.orderID+`",`+fields+`}`)
}

func (c *cell) readOrder() response { return c.send(http.MethodGet, "/v1/orders/"+c.orderID, "", "") }

func (c *cell) listTrades() []pspsim.Trade {
	return slices.DeleteFunc(c.simulator.Trades(), func(t pspsim.Trade) bool { return t.Subject != c.orderID })
}

func (c *cell) charge(key string, by method) {
	if by == card { // no 3-D Secure
		c.simulator.SetBuyer(pspsim.BuyerAtOnce)
		defer c.simulator.SetBuyer(pspsim.BuyerWaits)
	}
	got := c.send(http.MethodPost, "/v1/charges", c.orderID+"-"+key, by.body(c.orderID))
	var page *pspsim.Trade
	for _, trade := range c.listTrades() {
		if got.Status == "pending" && trade.Provider == by.provider && (by == checkout || trade.OutTradeNo == got.Number) {
			page = &trade
		}
	}
	c.pages = append(c.pages, page)
}

// pay makes the buyer pay on a payment page. Nothing happens if the provider no longer accepts that page.
func (c *cell) pay(page *pspsim.Trade) {
	if page != nil {
		_ = c.simulator.Act(page.Provider, page.TradeNo, "pay")
	}
}

// outcome is the final state of one test order (see cell).
type outcome string

const (
	right         outcome = "ok"
	paidTwice     outcome = "paid twice"
	overRefunded  outcome = "refunded too much"
	paymentUnseen outcome = "payment unseen"
	refundUnseen  outcome = "refund unseen"
	cancelLost    outcome = "cancel lost"
	unpaid        outcome = "never paid"
)

// judge compares the providers' ledger with what the shop wanted and what the database has. It reads the database
// directly, because a GET request to the API would make payonce recover the order's lost records.
func (c *cell) judge(owner *pgx.Conn, moved ledger.Account) (result outcome, cases []string) {
	var paid bool
	var refunded int64
	require.NoError(c.t, owner.QueryRow(c.t.Context(), `
		SELECT o.paid_charge_id IS NOT NULL,
		       (SELECT coalesce(sum(amount), 0) FROM payments.movements WHERE of_id = o.paid_charge_id AND kind = 'refund' AND status = 'succeeded'),
		       ARRAY(SELECT kind::text FROM payments.cases WHERE order_id = $1 AND resolved_at IS NULL)
		  FROM (SELECT) AS one LEFT JOIN payments.orders AS o ON o.order_id = $1`, c.orderID).Scan(&paid, &refunded, &cases))
	kept, wanted := moved.Kept(), price-c.situation.refunded
	switch cancelled := c.situation.lost == "cancel"; {
	case cancelled && kept == 0:
		return right, cases
	case cancelled:
		return cancelLost, cases
	case moved.Paid == 0:
		return unpaid, cases
	case kept > wanted && moved.Paid > price:
		return paidTwice, cases
	case kept < wanted:
		return overRefunded, cases
	case !paid:
		return paymentUnseen, cases
	case kept != wanted || refunded != c.situation.refunded:
		return refundUnseen, cases
	}
	return right, cases
}
