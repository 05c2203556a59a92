package stripe_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// A dispute has none of our metadata, so the adapter finds the charge through the dispute's PaymentIntent.
func TestDisputes(t *testing.T) {
	t.Parallel()
	const dispute = `{"id":"du_1","object":"dispute","amount":900,"currency":"usd","payment_intent":"pi_1","reason":"product_not_received",
		"status":%q,"evidence_details":{"due_by":1798000000},"metadata":{}}`
	taken := psp.Notification{
		Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1", DisputeID: "du_1", Disputed: usd(900), Reason: "product_not_received",
		RespondBy: time.Unix(1798000000, 0).UTC(), Money: usd(1000),
	}
	feared := taken
	feared.Disputed = money.Money{}
	for name, test := range map[string]struct {
		kind, status string
		event        psp.Event
		want         psp.Notification
	}{
		"opened":              {"charge.dispute.created", "needs_response", psp.EventDisputeOpened, taken},
		"answered":            {"charge.dispute.funds_withdrawn", "under_review", psp.EventDisputeOpened, taken},
		"appealable":          {"charge.dispute.created", "appeal_needs_response", psp.EventDisputeOpened, taken},
		"appealed":            {"charge.dispute.created", "appeal_under_review", psp.EventDisputeOpened, taken},
		"won":                 {"charge.dispute.closed", "won", psp.EventDisputeWon, taken},
		"lost":                {"charge.dispute.closed", "lost", psp.EventDisputeLost, taken},
		"only asked":          {"charge.dispute.created", "warning_needs_response", psp.EventBankInquiry, feared},
		"only asked, and let": {"charge.dispute.closed", "warning_closed", psp.EventWarningClosed, feared},
		"prevented":           {"charge.dispute.closed", "prevented", psp.EventWarningClosed, feared},
		"reinstated":          {"charge.dispute.funds_reinstated", "won", psp.EventDisputeWon, taken},
		"evidence sent":       {"charge.dispute.updated", "under_review", psp.EventDisputeOpened, taken},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// The API key lacks the permission to read disputes, so the state in the event is used.
			s := newServer(t, map[string][]told{
				reads: {intent("succeeded")}, "GET /v1/disputes/du_1": {problem(http.StatusForbidden, "invalid_request_error", "")},
			})
			test.want.Event, test.want.Code = test.event, test.kind
			require.Equal(t, test.want, notified(t, s.provider, event(test.kind, fmt.Sprintf(dispute, test.status))))
		})
	}
	foreign := newServer(t, map[string][]told{
		reads:                   {{http.StatusOK, `{"id":"pi_1","object":"payment_intent","metadata":{"order_id":"7"}}`, false}},
		"GET /v1/disputes/du_1": {problem(http.StatusForbidden, "invalid_request_error", "")},
	})
	body := event("charge.dispute.created", fmt.Sprintf(dispute, "needs_response"))
	unmarked := taken
	unmarked.Event, unmarked.Code = psp.EventDisputeOpened, "charge.dispute.created"
	unmarked.Number, unmarked.Mark, unmarked.Money = "", psp.Mark{}, money.Money{}
	require.Equal(t, unmarked, notified(t, foreign.provider, body), "only its ID can say whose payment this is")
	silent := newServer(t, map[string][]told{reads: {problem(http.StatusInternalServerError, "api_error", "")}})
	_, err := silent.provider.ParseNotification(t.Context(), signed(body, psptest.Keys(t).StripeWebhookSecret, time.Now()), []byte(body))
	require.ErrorIs(t, err, psp.ErrLookupFailed)
	_, err = foreign.provider.ParseNotification(t.Context(), signed(body, "whsec_another", time.Now()), []byte(body))
	require.ErrorContains(t, err, "does not verify")
}

func notified(t *testing.T, provider *stripe.Provider, body string) psp.Notification {
	t.Helper()
	n, err := provider.ParseNotification(t.Context(), signed(body, psptest.Keys(t).StripeWebhookSecret, time.Now()), []byte(body))
	require.NoError(t, err)
	return n
}

func TestFraudWarning(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{reads: {intent("succeeded")}})
	warning := `{"id":"issfr_1","object":"radar.early_fraud_warning","actionable":true,"charge":"ch_1","payment_intent":"pi_1","fraud_type":"made_with_stolen_card"}`
	require.Equal(t, psp.Notification{
		Event: psp.EventFraudWarning, Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1", DisputeID: "issfr_1",
		OtherIDs: []string{"ch_1", "issfr_1"}, Money: usd(1000),
		Reason: "made_with_stolen_card", Code: "radar.early_fraud_warning.created",
	}, notified(t, s.provider, event("radar.early_fraud_warning.created", warning)))
	refunded := strings.Replace(warning, "true", "false", 1)
	require.Equal(t, psp.EventOther, notified(t, s.provider, event("radar.early_fraud_warning.created", refunded)).Event)
}

// A Checkout Session that can no longer be paid closes its charge.
func TestClosedPages(t *testing.T) {
	t.Parallel()
	s := newServer(t, nil)
	closed := psp.Notification{Event: psp.EventClosed, Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "cs_1", Money: usd(1000)}
	for _, kind := range []string{"checkout.session.expired", "checkout.session.async_payment_failed"} {
		closed.Code = kind
		require.Equal(t, closed, notified(t, s.provider, event(kind, page("expired").body)))
	}
	foreign := strings.Replace(page("expired").body, metadata, "{}", 1)
	closed.Number, closed.Mark = "", psp.Mark{}
	require.Equal(t, closed, notified(t, s.provider, event(closed.Code, foreign)))
	require.Equal(t, psp.EventOther, notified(t, s.provider, event("checkout.session.completed", page("complete").body)).Event,
		"the payment itself is told of")
}

func TestLostDisputeReportsWhatCameBack(t *testing.T) {
	t.Parallel()
	for funds, want := range map[string]int64{
		`{"amount":-1000}`:                                                       0,
		`{"amount":-1000},{"amount":300}`:                                        300,
		`{"amount":300},{"amount":-1000}`:                                        300,
		`{"amount":-900},{"amount":270}`:                                         300,
		`{"amount":-1000},{"amount":1000},{"amount":-1000}`:                      0,
		`{"amount":-900,"exchange_rate":0.9},{"amount":240,"exchange_rate":0.8}`: 300,
	} {
		dispute := `{"id":"du_1","object":"dispute","amount":1000,"currency":"usd","payment_intent":"pi_1","status":"lost",
			"balance_transactions":[` + funds + `]}`
		s := newServer(t, map[string][]told{
			reads: {intent("succeeded")}, "GET /v1/disputes/du_1": {{http.StatusOK, dispute, false}},
		})
		n := notified(t, s.provider, event("charge.dispute.closed", dispute))
		require.Equal(t, []any{psp.EventDisputeLost, usd(1000), want}, []any{n.Event, n.Disputed, n.Reinstated.Amount}, funds)
	}
}

func TestConvertedDisputeReturnsTheRefundedPart(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		currency                              string
		amount, refunded, withdrawn, returned int64
		rate                                  float64
		want                                  money.Money
	}{
		{"thb", 100000, 25000, 3913, 978, 0.03913, money.Money{Amount: 25000, Currency: "THB"}},
		{"isk", 1000000, 300000, 6871, 2061, 0.006871, money.Money{Amount: 3000, Currency: "ISK"}},
		{"isk", 1000000, 0, 6871, 2061, 0.006871, money.Money{Amount: 3000, Currency: "ISK"}},
		{"thb", 100000, 25000, 3913, 1957, 0.03913, money.Money{Amount: 50013, Currency: "THB"}}, // not the refund
	} {
		dispute := fmt.Sprintf(`{"id":"du_1","object":"dispute","amount":%d,"currency":%q,"payment_intent":"pi_1","status":"lost",
			"balance_transactions":[{"amount":-%d,"currency":"eur","exchange_rate":%[5]g},
			{"amount":%[4]d,"currency":"eur","exchange_rate":%[5]g}]}`,
			test.amount, test.currency, test.withdrawn, test.returned, test.rate)
		charge := fmt.Sprintf(`"latest_charge":{"id":"ch_1","object":"charge","amount_refunded":%d}`, test.refunded)
		s := newServer(t, map[string][]told{
			reads: {intent("succeeded", charge)}, "GET /v1/disputes/du_1": {{http.StatusOK, dispute, false}},
		})
		require.Equal(t, test.want, notified(t, s.provider, event("charge.dispute.closed", dispute)).Reinstated)
	}
}

func TestDisputeUnderAppealStaysOpen(t *testing.T) {
	t.Parallel()
	for _, status := range []string{"appeal_needs_response", "appeal_under_review"} {
		dispute := `{"id":"du_1","object":"dispute","payment_intent":"pi_1","status":"` + status + `"}`
		s := newServer(t, map[string][]told{"GET /v1/disputes/du_1": {{http.StatusOK, dispute, false}}})
		n, err := s.provider.QueryDispute(t.Context(), first, "du_1")
		require.NoError(t, err)
		require.Equal(t, psp.EventOther, n.Event)
	}
}

// A status that payonce does not know must be reported, because it may mean that money has moved.
func TestDisputeWithANewStatusHidesNoOther(t *testing.T) {
	t.Parallel()
	const dispute = `{"id":%q,"object":"dispute","amount":900,"currency":"usd","payment_intent":"pi_1","status":%q}`
	routes := map[string][]told{reads: {intent("succeeded")}}
	var events []string
	for id, status := range map[string]string{"du_1": "lost", "du_2": "in_arbitration", "du_3": "needs_response"} {
		routes["GET /v1/disputes/"+id] = []told{{http.StatusOK, fmt.Sprintf(dispute, id, status), false}}
		events = append(events, event("charge.dispute.created", fmt.Sprintf(dispute, id, "needs_response")))
	}
	routes["GET /v1/events"] = []told{list(events...)}
	applied := map[string]psp.Event{}
	err := newServer(t, routes).provider.ListReturnEvents(t.Context(), time.Now(), func(n psp.Notification) error {
		applied[n.DisputeID] = n.Event
		return nil
	})
	require.ErrorContains(t, err, `du_2 has an unknown status "in_arbitration"`)
	require.Equal(t, map[string]psp.Event{"du_1": psp.EventDisputeLost, "du_3": psp.EventDisputeOpened}, applied)
}
