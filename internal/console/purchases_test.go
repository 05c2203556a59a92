package console_test

import (
	"encoding/csv"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// readCSV returns the header and the rows of a list's export.
func (v *visitor) readCSV(list string) [][]string {
	v.t.Helper()
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(v.get("/console/"+list+"format=csv").body, "\ufeff"))).ReadAll()
	require.NoError(v.t, err)
	return rows
}

func TestListsSayWhatWasBoughtAndWhyItWasRefundedUntilErasure(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "order", `{"order_id":"tea-1","amount":1000,"currency":"USD","metadata":{"email":"mei@example.com"}}`))
	require.Equal(t, http.StatusCreated, h.payByCard("tea-1", "pm_card_visa", 1000, "USD", `,"subject":"=Green <b>tea</b>","metadata":{"till":"a&b"}`))
	require.Equal(t, http.StatusPaymentRequired, h.payByCard("tea-2", "pm_card_chargeDeclined", 700, "USD", `,"subject":"Cup","metadata":{"email":"mei@example.com"}`))
	api := apiclient.Client{URL: h.server.URL, APIKey: apiKey}
	refund := api.Post(t.Context(), "/v1/refunds", "back", `{"order_id":"tea-1","refund_id":"rf-1","amount":250,"reason":"@Broken cup","metadata":{"ticket":"7"}}`)
	require.Contains(t, refund.Body, `"reason":"@Broken cup"`)
	h.summarize()

	for path, want := range map[string]string{
		"/orders": "tea-2 shop Cup mei@example.com US$7.00", "/payments": "tea-1 shop =Green <b>tea</b> mei@example.com US$10.00 US$2.50 refunded",
		"/refunds":                  "tea-1 shop =Green <b>tea</b> Reason: @Broken cup mei@example.com US$2.50",
		"/order?id=tea-1":           "A refund of US$2.50 began: @Broken cup.",
		"/search?q=mei@example.com": "tea-1 shop =Green <b>tea</b> mei@example.com US$10.00",
	} {
		require.Contains(t, ann.get("/console"+path).text(), want, path)
	}
	const subject, metadata = "'=Green <b>tea</b>", `{"email":"mei@example.com","till":"a&b"}`
	orders, payments, refunds := ann.readCSV("orders?"), ann.readCSV("payments?"), ann.readCSV("refunds?")
	require.Equal(t, "time (UTC),merchant,order,state,provider,currency,amount,refunded,subject,dispute,metadata,deliverable", strings.Join(orders[0], ","))
	require.Equal(t, []string{"10.00", "2.50", subject, "", metadata, "yes"}, orders[2][6:])
	require.Equal(t, []string{"amount", "subject", "dispute", "metadata"}, payments[0][11:15])
	require.Equal(t, []string{"10.00", subject, "", metadata}, payments[2][11:15])
	require.Equal(t, []string{"amount", "subject", "dispute", "metadata", "reason"}, refunds[0][11:16])
	require.Equal(t, []string{"2.50", subject, "", `{"email":"mei@example.com","ticket":"7","till":"a&b"}`, "'@Broken cup"}, refunds[1][11:16])

	readEverywhere := func() (texts []string) {
		for _, path := range []string{"/v1/refunds/rf-1", "/v1/refunds?order_id=tea-1"} {
			got := api.Send(t.Context(), http.MethodGet, path, "", "")
			require.Equal(t, http.StatusOK, got.Status, got.Body)
			texts = append(texts, got.Body)
		}
		return append(texts, ann.get("/console/order?id=tea-1").body, ann.get("/console/refunds").body, ann.get("/console/refunds?format=csv").body)
	}
	for _, text := range readEverywhere() {
		require.Contains(t, text, "Broken cup")
	}
	require.Equal(t, "erased", h.one(`SELECT payments.erase_order('shop', 'tea-1')`))
	for _, text := range readEverywhere() {
		require.NotRegexp(t, "Broken cup|Green|mei@", text)
	}
}

func TestCaseExportHasTheExcessOfItsPage(t *testing.T) {
	t.Parallel()
	h := setupSimulated(t, console.Access{Password: password}, pgtest.New(t), pspsim.Options{})
	require.Equal(t, http.StatusCreated, h.payByCard("twice", "pm_card_visa", 1000, "USD", ""))
	_, err := h.conn.Exec(t.Context(),
		`SELECT payments.open_case('shop', 'refunded_twice', 'twice', NULL, 'lost', '{"excess": 300}')`)
	require.NoError(t, err)

	ann := h.ann()
	require.Contains(t, ann.get("/console/cases").text(), "US$3.00")
	require.Regexp(t, `,excess\s+.*,USD,0\.00,,,3\.00\s`, ann.get("/console/cases?format=csv").body)
}

func TestListsMarkAndFilterDisputes(t *testing.T) {
	t.Parallel()
	h := setupSimulated(t, console.Access{Password: password}, pgtest.New(t), pspsim.Options{})
	ann := h.ann()
	require.Contains(t, ann.get("/console/orders?state=disputed").text(), "Nothing matches.")
	require.Contains(t, ann.get("/console/payments?state=disputed").text(), "Nothing matches.")
	for _, order := range []string{"open", "lost", "won"} {
		require.Equal(t, http.StatusCreated, h.payByCard(order, "pm_card_createDispute", 1000, "USD", ""))
	}
	require.Equal(t, http.StatusCreated, h.payByCard("calm", "pm_card_visa", 1000, "USD", ""))
	require.Equal(t, http.StatusCreated, h.payByCard("reported", "pm_card_visa", 1000, "USD", ""))
	awaitDisputes := func(want string) {
		require.Eventually(t, func() bool {
			h.simulator.Hurry()
			return h.one(`SELECT coalesce(string_agg(status::text, ' ' ORDER BY order_id), '') FROM payments.movements WHERE kind = 'dispute'`) == want
		}, 30*time.Second, 20*time.Millisecond, want)
	}
	awaitDisputes("pending pending pending")
	for _, order := range []string{"lost", "won"} {
		require.NoError(t, h.simulator.Act("stripe", h.one(`SELECT trade_no FROM payments.movements WHERE kind = 'charge' AND order_id = $1`, order), "dispute_"+order))
	}
	awaitDisputes("succeeded pending failed")
	_, err := h.conn.Exec(t.Context(), `
		INSERT INTO payments.movements (merchant, order_id, of_id, movement_id, kind, status, origin, idempotency_key,
		                                fence, provider, amount, currency, created_at, updated_at)
		VALUES ('shop', 'reported', $1, 'st_1_line', 'provisional_dispute', 'pending', 'external', '', 0, 'stripe',
		        1000, 'USD', now(), now())`,
		h.one(`SELECT movement_id FROM payments.movements WHERE order_id = 'reported'`))
	require.NoError(t, err)

	found := ann.get("/console/search?q=" + url.QueryEscape(h.one(`SELECT string_agg(trade_no, ' ') FROM payments.movements WHERE kind = 'dispute'`))).text()
	require.Contains(t, found, "dispute won")
	require.NotRegexp(t, "succeeded|failed", found, "a dispute that succeeded is lost")

	for list, state := range map[string]string{"orders": "paid", "payments": "succeeded"} {
		all, disputed := ann.get("/console/"+list).text(), ann.get("/console/"+list+"?state=disputed").text()
		for order, mark := range map[string]string{"open": "disputed", "lost": "dispute lost", "won": "dispute won", "reported": "charged back"} {
			row := order + ` shop US\$10\.00 ` + state + " " + mark + `( Not deliverable: [^.]+\.)? Stripe`
			require.Regexp(t, row, all)
			require.Regexp(t, row, disputed)
		}
		require.Contains(t, all, "calm shop US$10.00 "+state+" Stripe")
		require.Contains(t, disputed, "4 × "+state+" US$40.00")
		require.Contains(t, ann.get("/console/"+list+"?state=disputed&merchant=other").text(), "Nothing matches.")
		rows := ann.readCSV(list + "?state=disputed&")
		require.Len(t, rows, 5)
		for _, row := range rows[1:] {
			require.Equal(t, row[2], row[slices.Index(rows[0], "dispute")], "each order is named after its dispute")
		}
	}
}

func TestListsMarkAwaitedMoneyAndRepaymentsOutsideTheProvider(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.paidOrder(ann, "order-1")
	question := ann.submit(ann.get("/console/order?id=order-1"), "/console/repayment", url.Values{"amount": {"2.50"}, "reference": {"BANK-7"}, "reason": {"by transfer"}})
	ann.submit(question, "/console/repayment", nil)
	require.Contains(t, ann.get("/console/refunds").text(), "¥2.50 succeeded outside the provider BANK-7")
	refunds := ann.readCSV("refunds?")
	require.Equal(t, []string{"outside the provider", "yes"}, []string{refunds[0][16], refunds[1][16]})

	h.simulator.SetBuyer(pspsim.BuyerWaits)
	require.Equal(t, http.StatusCreated, h.charge("pay-2", "order-2"))
	h.one(`UPDATE payments.movements SET submitted = true WHERE order_id = 'order-2' RETURNING order_id`)
	require.Contains(t, ann.get("/console/payments?state=pending").text(), "order-2 shop Tea ¥10.50 awaiting money")
	payments := ann.readCSV("payments?")
	require.Equal(t, []string{"awaiting money", "yes", ""}, []string{payments[0][15], payments[1][15], payments[2][15]})
}
