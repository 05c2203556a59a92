package stripe_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
)

// A dispute has no metadata of ours: its intent says whose it is.
func TestDisputes(t *testing.T) {
	t.Parallel()
	const dispute = `{"id":"du_1","object":"dispute","amount":900,"currency":"usd","payment_intent":"pi_1","reason":"product_not_received",
		"status":%q,"evidence_details":{"due_by":1798000000},"metadata":{}}`
	taken := psp.Notification{
		Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1", DisputeID: "du_1", Disputed: usd(900), Reason: "product_not_received",
		RespondBy: time.Unix(1798000000, 0).UTC(),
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
		"won":                 {"charge.dispute.closed", "won", psp.EventDisputeWon, taken},
		"lost":                {"charge.dispute.closed", "lost", psp.EventDisputeLost, taken},
		"only asked":          {"charge.dispute.created", "warning_needs_response", psp.EventFraudWarning, feared},
		"only asked, and let": {"charge.dispute.closed", "warning_closed", psp.EventOther, psp.Notification{Key: taken.Key}},
		"prevented":           {"charge.dispute.closed", "prevented", psp.EventOther, psp.Notification{Key: taken.Key}},
		"evidence sent":       {"charge.dispute.updated", "under_review", psp.EventOther, psp.Notification{Key: taken.Key}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{reads: {intent("succeeded")}})
			test.want.Event, test.want.Code = test.event, test.kind
			require.Equal(t, test.want, notified(t, s.provider, event(test.kind, fmt.Sprintf(dispute, test.status))))
		})
	}
	foreign := newServer(t, map[string][]told{reads: {{http.StatusOK, `{"id":"pi_1","object":"payment_intent","metadata":{"order_id":"7"}}`, false}}})
	body := event("charge.dispute.created", fmt.Sprintf(dispute, "needs_response"))
	require.Equal(t, psp.EventOther, notified(t, foreign.provider, body).Event, "another shop of the account")
	silent := newServer(t, map[string][]told{reads: {problem(http.StatusInternalServerError, "api_error", "")}})
	_, err := silent.provider.ParseNotification(t.Context(), signed(body, madeKeys(t).StripeWebhookSecret, time.Now()), []byte(body))
	require.ErrorContains(t, err, "event evt_1", "Stripe sends it again")
	_, err = foreign.provider.ParseNotification(t.Context(), signed(body, "whsec_another", time.Now()), []byte(body))
	require.ErrorContains(t, err, "does not verify")
}

func notified(t *testing.T, provider *stripe.Provider, body string) psp.Notification {
	t.Helper()
	n, err := provider.ParseNotification(t.Context(), signed(body, madeKeys(t).StripeWebhookSecret, time.Now()), []byte(body))
	require.NoError(t, err)
	return n
}

func TestFraudWarning(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{reads: {intent("succeeded")}})
	warning := `{"id":"issfr_1","object":"radar.early_fraud_warning","actionable":true,"charge":"ch_1","payment_intent":"pi_1","fraud_type":"made_with_stolen_card"}`
	require.Equal(t, psp.Notification{
		Event: psp.EventFraudWarning, Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1", DisputeID: "issfr_1",
		Reason: "made_with_stolen_card", Code: "radar.early_fraud_warning.created",
	}, notified(t, s.provider, event("radar.early_fraud_warning.created", warning)))
	refunded := strings.Replace(warning, "true", "false", 1)
	require.Equal(t, psp.EventOther, notified(t, s.provider, event("radar.early_fraud_warning.created", refunded)).Event)
}

// What the simulated bank does to a payment is told, from the first notice to the end.
func TestDisputesOfTheSimulator(t *testing.T) {
	t.Parallel()
	type delivery struct {
		header http.Header
		body   []byte
	}
	box := make(chan delivery, 20)
	inbox := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		box <- delivery{r.Header, body}
	}))
	t.Cleanup(inbox.Close)
	provider, simulator, server := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.Quiet, o.NotifyURL = false, inbox.URL })
	for orderID, end := range map[string]psp.Event{"order-won": psp.EventDisputeWon, "order-lost": psp.EventDisputeLost} {
		require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), order(orderID, 1000)).Verdict)
		for _, action := range []string{"fraud_warning", "dispute", string(end)} {
			post(t, server.URL+"/buyer", fmt.Sprintf(`{"provider":"stripe","out_trade_no":%q,"action":%q}`, orderID, action))
		}
		left := map[psp.Event]int{psp.EventPaid: 1, psp.EventFraudWarning: 1, psp.EventDisputeOpened: 2, end: 1}
		for len(left) > 0 {
			got := <-box
			n, err := provider.ParseNotification(t.Context(), got.header, got.body)
			require.NoError(t, err)
			if n.Code == "charge.dispute.funds_reinstated" {
				continue
			}
			require.Equal(t, orderID, n.Mark.OrderID)
			require.Positive(t, left[n.Event], "%+v", n)
			if left[n.Event]--; left[n.Event] == 0 {
				delete(left, n.Event)
			}
			if strings.HasPrefix(string(n.Event), "dispute") {
				require.Equal(t, usd(1000), n.Disputed)
			}
		}
	}
	require.Len(t, simulator.Ledger(), 5)
}

// A page on which nobody can pay any more ends its charge.
func TestClosedPages(t *testing.T) {
	t.Parallel()
	s := newServer(t, nil)
	closed := psp.Notification{Event: psp.EventClosed, Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "cs_1", Money: usd(1000)}
	for _, kind := range []string{"checkout.session.expired", "checkout.session.async_payment_failed"} {
		closed.Code = kind
		require.Equal(t, closed, notified(t, s.provider, event(kind, page("expired").body)))
	}
	foreign := strings.Replace(page("expired").body, metadata, "{}", 1)
	require.Equal(t, psp.EventOther, notified(t, s.provider, event("checkout.session.expired", foreign)).Event)
	require.Equal(t, psp.EventOther, notified(t, s.provider, event("checkout.session.completed", page("complete").body)).Event,
		"the payment itself is told of")
}
