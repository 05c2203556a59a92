package stripe_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85/webhook"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

const secret = "whsec_test_secret"

func listener(t *testing.T, secrets string) *stripe.Provider {
	t.Helper()
	config := simulatedConfig(t)
	config.WebhookSecret, config.BaseURL = secrets, newServer(t, nil).address
	provider, err := stripe.New(config)
	require.NoError(t, err)
	return provider
}

// signed returns the signature header that Stripe's own SDK computes for a body.
func signed(body, secret string, at time.Time) http.Header {
	return header(webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: []byte(body), Secret: secret, Timestamp: at,
	}).Header)
}

func header(value string) http.Header {
	h := http.Header{}
	h.Set("Stripe-Signature", value)
	return h
}

func event(kind, object string) string {
	return fmt.Sprintf(`{"id":"evt_1","object":"event","type":%q,"livemode":false,"data":{"object":%s}}`, kind, object)
}

// ours is the passback metadata of order-1's first charge.
var ours = psp.Mark{ChargeID: first, OrderID: "order-1"}

func TestNotifications(t *testing.T) {
	t.Parallel()
	base := psp.Notification{Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1"}
	made := func(code string, change func(*psp.Notification)) psp.Notification {
		n := base
		n.Code = code
		change(&n)
		return n
	}
	queryNow := func(n *psp.Notification) {
		n.Event, n.Money = psp.EventWaiting, usd(1000)
	}
	other := func(code string) psp.Notification {
		return psp.Notification{Event: psp.EventOther, Key: "webhook:stripe:evt_1", Code: code}
	}
	for name, test := range map[string]struct {
		kind, object string
		want         psp.Notification
	}{
		"paid": {"payment_intent.succeeded", intentJSON("pi_1", "succeeded"), made("payment_intent.succeeded", func(n *psp.Notification) {
			n.Event, n.Money = psp.EventPaid, usd(1000)
		})},
		"an intent without metadata": {
			"payment_intent.succeeded", strings.Replace(intentJSON("pi_1", "succeeded"), metadata, "{}", 1),
			made("payment_intent.succeeded", func(n *psp.Notification) {
				n.Event, n.Money, n.Number, n.Mark = psp.EventPaid, usd(1000), "", psp.Mark{}
			}),
		},
		"a total": {"charge.refunded", `{"id":"ch_1","object":"charge","amount_refunded":300}`, other("charge.refunded")},
		"waiting": {"payment_intent.processing", intentJSON("pi_1", "processing"), made("payment_intent.processing", func(n *psp.Notification) {
			queryNow(n)
			n.Debiting = true
		})},
		"refused": {"payment_intent.payment_failed", intentJSON("pi_1", "requires_payment_method"), made("payment_intent.payment_failed", queryNow)},
		"cancelled": {"payment_intent.canceled", intentJSON("pi_1", "canceled"), made("payment_intent.canceled", func(n *psp.Notification) {
			n.Event, n.Money = psp.EventClosed, usd(1000)
		})},
		"a receipt": {
			"charge.updated", `{"id":"py_1","object":"charge","receipt_number":"1234-5678","balance_transaction":"txn_1","metadata":` + metadata + "}",
			made("charge.updated", func(n *psp.Notification) {
				n.Event, n.TradeNo, n.OtherIDs = psp.EventIdentified, "", []string{"1234-5678", "txn_1", "py_1"}
			}),
		},
		"another system's receipt": {"charge.updated", `{"id":"ch_1","object":"charge","receipt_number":"1234-5678"}`, other("charge.updated")},
		"of no interest":           {"customer.created", `{"id":"cus_1","object":"customer"}`, other("customer.created")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			body := event(test.kind, test.object)
			n, err := listener(t, secret).ParseNotification(t.Context(), signed(body, secret, time.Now()), []byte(body))
			require.NoError(t, err)
			require.Equal(t, test.want, n)
		})
	}
}

func TestRefundEvents(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		kind, object string
		event        psp.Event
	}{
		"made":      {"refund.created", refundJSON("r1", "succeeded"), psp.EventRefundPartial},
		"later":     {"refund.updated", refundJSON("r1", "succeeded"), psp.EventRefundPartial},
		"failed":    {"refund.failed", refundJSON("r1", "failed"), psp.EventRefundFailed},
		"cancelled": {"refund.updated", refundJSON("r1", "canceled"), psp.EventRefundFailed},
		"under way": {"refund.created", refundJSON("r1", "pending"), psp.EventRefundReopened},
		"sent back": {"refund.updated", refundJSON("r1", "requires_action"), psp.EventRefundReopened},
		// An endpoint with an API version before 2024-10-28 gets charge.refund.updated instead of the refund.* events.
		"failed, an older endpoint": {"charge.refund.updated", refundJSON("r1", "failed"), psp.EventRefundFailed},
		"later, an older endpoint":  {"charge.refund.updated", refundJSON("r1", "succeeded"), psp.EventRefundPartial},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{reads: {intent("succeeded")}, readsRefund: {{status: 200, body: test.object}}})
			n := notified(t, s.provider, event(test.kind, test.object))
			require.Equal(t, test.event, n.Event)
			require.Equal(t, ours, n.Mark)
			require.Equal(t, "re_1", n.RefundTradeNo)
			require.Equal(t, "r1", n.RefundID)
		})
	}
}

func TestOldEndpointReportsEachRefund(t *testing.T) {
	t.Parallel()
	dashboard := strings.Replace(refundJSON("", "succeeded"), "re_1", "re_2", 1)
	s := newServer(t, map[string][]told{listsRef: {list(refundJSON("r3", "pending"), dashboard, refundJSON("r1", "succeeded"))}})
	deliver := func(version, metadata string) psp.Notification {
		body := event("charge.refunded", `{"id":"ch_1","object":"charge","payment_intent":"pi_1","metadata":`+metadata+`}`)
		return notified(t, s.provider, `{"api_version":"`+version+`",`+body[1:])
	}
	n := deliver("2024-09-30.acacia", metadata)
	require.Equal(t, "r1", n.RefundID)
	require.Equal(t, []psp.Notification{{
		Event: psp.EventRefundPartial, Key: "webhook:stripe:re_2:succeeded", Number: first, Mark: ours, TradeNo: "pi_1",
		RefundID: "re_2", RefundTradeNo: "re_2", Refunded: usd(300), Code: "charge.refunded",
	}, {
		Event: psp.EventRefundReopened, Key: "webhook:stripe:re_1:pending", Number: first, Mark: ours, TradeNo: "pi_1",
		RefundID: "r3", RefundTradeNo: "re_1", Refunded: usd(300), Code: "charge.refunded",
	}}, n.More)
	require.Empty(t, deliver("2022-11-15", "{}").Number)
	require.Equal(t, psp.EventOther, deliver("2024-10-28.acacia", metadata).Event)
}

func TestRefundEventIsCheckedAtStripe(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]psp.Event{
		"failed": psp.EventRefundFailed, "requires_action": psp.EventRefundReopened,
	} {
		s := newServer(t, map[string][]told{reads: {intent("succeeded")}, readsRefund: {refund(status)}})
		require.Equal(t, want, notified(t, s.provider, event("refund.created", refundJSON("r1", "succeeded"))).Event)
	}
}

func TestPaymentTimeIsWhenTheBuyerSubmitted(t *testing.T) {
	t.Parallel()
	read := intent("succeeded", `"latest_charge":{"id":"py_1","created":1000,"amount_refunded":300,"currency":"usd"}`)
	s := newServer(t, map[string][]told{reads: {read}})
	for method, want := range map[string]int64{"card": 9000, "sepa_debit": 1000} {
		body := event("payment_intent.succeeded", intentJSON("pi_1", "succeeded", `"payment_method_types":["`+method+`"]`))
		require.Equal(t, want, notified(t, s.provider, `{"created":9000,`+body[1:]).PaidAt.Unix())
	}
	result := s.provider.Query(t.Context(), withTrade(refundOf("r1", 1), "pi_1").Trade)
	require.EqualValues(t, 1000, result.PaidAt.Unix())
	require.Equal(t, usd(300), result.RefundedTotal)
}

// A refund made in Stripe's dashboard has no metadata, so its intent decides which
// charge it belongs to.
func TestRefundMadeInTheDashboard(t *testing.T) {
	t.Parallel()
	foreign := told{http.StatusOK, `{"id":"pi_1","object":"payment_intent","metadata":{"order_id":"7"}}`, false}
	failed := psp.Notification{
		Event: psp.EventRefundFailed, Key: "webhook:stripe:evt_1", Number: first, Mark: ours, TradeNo: "pi_1", RefundID: "re_1", RefundTradeNo: "re_1",
		Money: usd(1000), Refunded: usd(300), Code: "expired_or_canceled_card",
	}
	made := failed
	made.Event, made.Code = psp.EventRefundPartial, "refund.created"
	pending := made
	pending.Event = psp.EventRefundReopened
	unmarked := failed
	unmarked.Number, unmarked.Mark, unmarked.Money = "", psp.Mark{}, money.Money{}
	for name, test := range map[string]struct {
		kind, status string
		intent       told
		want         psp.Notification
		asks         int
	}{
		"made":             {"refund.created", "succeeded", intent("succeeded"), made, 2},
		"under way":        {"refund.created", "pending", intent("succeeded"), pending, 2},
		"failed":           {"refund.failed", "failed", intent("succeeded"), failed, 1},
		"without our mark": {"refund.failed", "failed", foreign, unmarked, 1},
		"nobody knows":     {"refund.failed", "failed", problem(http.StatusInternalServerError, "api_error", ""), psp.Notification{}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			refund := `{"id":"re_1","object":"refund","amount":300,"currency":"usd","status":"` + test.status + `",
				"payment_intent":"pi_1","failure_reason":"expired_or_canceled_card","metadata":{}}`
			s := newServer(t, map[string][]told{reads: {test.intent}, readsRefund: {{http.StatusOK, refund, false}}})
			body := event(test.kind, refund)
			n, err := s.provider.ParseNotification(t.Context(), signed(body, psptest.Keys(t).StripeWebhookSecret, time.Now()), []byte(body))
			if test.want.Key == "" {
				require.ErrorIs(t, err, psp.ErrLookupFailed)
			} else {
				require.NoError(t, err)
			}
			require.Equal(t, test.want, n)
			require.Len(t, s.requests(), test.asks)
		})
	}
}

// A signature is accepted only with the right secret, the right body and a recent
// timestamp (docs.stripe.com/webhooks).
func TestSignatures(t *testing.T) {
	t.Parallel()
	now := time.Now()
	body := event("payment_intent.succeeded", intentJSON("pi_1", "succeeded"))
	good := signed(body, secret, now).Get("Stripe-Signature")
	second := signed(body, "whsec_second", now).Get("Stripe-Signature")
	forged := strings.Repeat("0", 64)
	_, v1, _ := strings.Cut(good, "v1=")
	for name, test := range map[string]struct {
		secrets string
		header  http.Header
		says    string // empty: accepted
	}{
		"good":                        {secret, header(good), ""},
		"several, one good":           {secret, header(good + ",v1=" + forged), ""},
		"the good one last":           {secret, header(strings.Replace(good, "v1=", "v1="+forged+",v1=", 1)), ""},
		"another scheme beside":       {secret, header(good + ",v0=" + forged), ""},
		"the old of two secrets":      {secret + ",whsec_second", header(good), ""},
		"the new of two secrets":      {secret + ",whsec_second", header(second), ""},
		"4 minutes ago":               {secret, signed(body, secret, now.Add(-4*time.Minute)), ""},
		"in 4 minutes":                {secret, signed(body, secret, now.Add(4*time.Minute)), ""},
		"6 minutes ago":               {secret, signed(body, secret, now.Add(-6*time.Minute)), "too far off"},
		"in 6 minutes":                {secret, signed(body, secret, now.Add(6*time.Minute)), "too far off"},
		"no header":                   {secret, http.Header{}, "has 0 Stripe-Signature headers"},
		"two headers":                 {secret, http.Header{"Stripe-Signature": {good, good}}, "has 2 Stripe-Signature headers"},
		"empty header":                {secret, header(""), "has 0 times"},
		"no signature":                {secret, header(strings.Split(good, ",")[0]), "does not verify"},
		"no time":                     {secret, header("v1=" + v1), "has 0 times"},
		"two times":                   {secret, header(good + ",t=1"), "has 2 times"},
		"a time that is none":         {secret, header("t=soon,v1=" + v1), "is not a number"},
		"another secret":              {"whsec_another", header(good), "does not verify"},
		"the old scheme only":         {secret, header(strings.Replace(good, "v1=", "v0=", 1)), "does not verify"},
		"forged":                      {secret, header(strings.Replace(good, v1, forged, 1)), "does not verify"},
		"cut short":                   {secret, header(good[:len(good)-2]), "does not verify"},
		"the time changed afterwards": {secret, header(fmt.Sprintf("t=%d,v1=%s", now.Unix()+1, v1)), "does not verify"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := listener(t, test.secrets).ParseNotification(t.Context(), test.header, []byte(body))
			if test.says == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.says)
			require.NotContains(t, err.Error(), v1)
		})
	}
	_, err := listener(t, secret).ParseNotification(t.Context(), header(good), []byte(body+" "))
	require.ErrorContains(t, err, "does not verify", "every byte is signed")
}

// This checks the MAC against the values that Stripe publishes in stripe-node,
// src/crypto/CryptoProvider.ts, and its tests. TestSignatures checks the signed text
// (the time, a dot and the body) against the SDK's own signing.
func TestPublishedMAC(t *testing.T) {
	t.Parallel()
	for message, published := range map[string]string{
		"":                                "f7f9bd47fb987337b5796fdc1fdb9ba221d0d5396814bfcaf9521f43fd8927fd",
		"\U0001F600":                      "837da296d05c4fe31f61d5d7ead035099d9585a5bcde87de952012a78f0b0c43",
		`{"obj1":"hello","obj2":"world"}`: "bebb1a643997f419b315ddba19e6f5411e1ce7f810ba6d3617ce72823092f363",
	} {
		mac := hmac.New(sha256.New, []byte("test_secret"))
		mac.Write([]byte(message))
		require.Equal(t, published, hex.EncodeToString(mac.Sum(nil)))
	}
}

func TestForeignEvents(t *testing.T) {
	t.Parallel()
	paid := event("payment_intent.succeeded", intentJSON("pi_1", "succeeded"))
	for says, body := range map[string]string{
		"livemode true":               strings.Replace(paid, `"livemode":false`, `"livemode":true`, 1),
		"connected account":           strings.Replace(paid, `"livemode"`, `"account":"acct_1","livemode"`, 1),
		"has no id":                   strings.Replace(paid, "evt_1", "", 1),
		"no data":                     `{"id":"evt_1","object":"event","type":"payment_intent.succeeded"}`,
		"cannot be read":              "[]",
		"the event cannot be read":    "no JSON",
		`has status "processing"`:     event("payment_intent.succeeded", intentJSON("pi_1", "processing")),
		"read the payment intent":     event("payment_intent.succeeded", `{"id":1}`),
		"without decimals":            event("payment_intent.succeeded", strings.NewReplacer("usd", "isk", "1000", "1001").Replace(intentJSON("pi_1", "succeeded"))),
		"event evt_1: read the refun": event("refund.updated", `{"amount":"x","object":"refund","id":"re_1"}`),
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			_, err := listener(t, secret).ParseNotification(t.Context(), signed(body, secret, time.Now()), []byte(body))
			if says == "cannot be read" {
				require.Error(t, err)
				return
			}
			require.ErrorContains(t, err, says)
		})
	}
}
