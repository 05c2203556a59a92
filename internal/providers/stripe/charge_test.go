package stripe_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestValidate(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	field := func(name, value string) func(*psp.ChargeRequest) {
		return func(r *psp.ChargeRequest) { r.Fields[name] = value }
	}
	amount := func(amount int64, currency string) func(*psp.ChargeRequest) {
		return func(r *psp.ChargeRequest) { r.Money = money.Money{Amount: amount, Currency: currency} }
	}
	for name, test := range map[string]struct {
		change func(*psp.ChargeRequest)
		field  string
	}{
		"fine":                 {func(*psp.ChargeRequest) {}, ""},
		"by element":           {func(r *psp.ChargeRequest) { *r = by("element", *r) }, ""},
		"by checkout":          {func(r *psp.ChargeRequest) { *r = by("checkout", *r) }, ""},
		"nowhere to return to": {func(r *psp.ChargeRequest) { r.Method, r.Fields = "checkout", nil }, "return_url"},
		"a card by element":    {func(r *psp.ChargeRequest) { r.Method = "element" }, "payment_method"},
		"a token":              {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"confirmation_token": "ctoken_1"} }, ""},
		"a token and a card":   {field("confirmation_token", "ctoken_1"), "payment_method"},
		"no token":             {field("confirmation_token", "pm_1"), "confirmation_token"},
		"a customer":           {field("customer", "cus_1"), ""},
		"no customer":          {field("customer", "Somchai"), "customer"},
		"half an address":      {field("shipping_name", "Somchai"), "shipping_line1"},
		"a country's name":     {field("shipping_country", "Thailand"), "shipping_country"},
		"by card":              {func(r *psp.ChargeRequest) { r.Method = "card" }, ""},
		"another method":       {func(r *psp.ChargeRequest) { r.Method = "cash" }, "method"},
		"no payment method":    {func(r *psp.ChargeRequest) { r.Fields = nil }, "payment_method"},
		"a card's number":      {field("payment_method", "4242424242424242"), "payment_method"},
		"a path":               {field("payment_method", "pm_1/../x"), "payment_method"},
		"unknown field":        {field("confirm", "true"), "confirm"},
		"return_url":           {field("return_url", "https://shop.example/back"), ""},
		"no address":           {field("return_url", "shop.example"), "return_url"},
		"receipt_email":        {field("receipt_email", "a@shop.example"), ""},
		"a field too long":     {field("receipt_email", strings.Repeat("a", 2049)), "receipt_email"},
		"zero":                 {amount(0, "USD"), "amount"},
		"below zero":           {amount(-1, "USD"), "amount"},
		"twelve digits":        {amount(999_999_999_999, "USD"), ""},
		"thirteen digits":      {amount(1_000_000_000_000, "USD"), "amount"},
		"a million rupiah":     {amount(100_000_000, "IDR"), ""},
		"yen":                  {amount(1, "JPY"), ""},
		"won":                  {amount(99_999_999, "KRW"), ""},
		"dong":                 {amount(1, "VND"), ""},
		"dinar":                {amount(10, "KWD"), ""},
		"dinar, last digit":    {amount(1001, "BHD"), "amount"},
		"krona":                {amount(9_999_999_999, "ISK"), ""},
		"krona, as they count": {amount(10_000_000_000, "ISK"), "amount"},
		"ariary":               {amount(100, "MGA"), ""},
		"a part of an ariary":  {amount(101, "MGA"), "amount"},
		"no currency":          {amount(1, ""), "currency"},
		"no such currency":     {amount(1, "QQQ"), "currency"},
		"counted differently":  {amount(1000, "IQD"), "currency"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			request := order("order-1", 1000)
			test.change(&request)
			psptest.RequireRejection(t, provider.Validate(request), test.field)
		})
	}
}

// An amount is identical in payonce and at Stripe, to the last minor unit, however many
// decimals its currency has.
func TestAmountsToTheLastUnit(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	amounts := []money.Money{
		usd(50), usd(99), usd(100), usd(101), usd(999_999_999_999), {Amount: 50, Currency: "JPY"},
		{Amount: 99_999_999, Currency: "JPY"}, {Amount: 50_001, Currency: "KRW"}, {Amount: 100_000_000, Currency: "VND"},
		{Amount: 100_000_000, Currency: "IDR"}, {Amount: 10, Currency: "KWD"}, {Amount: 99_999_990, Currency: "BHD"},
		{Amount: 999_999, Currency: "ISK"}, {Amount: 7, Currency: "UGX"}, {Amount: 500, Currency: "MGA"},
	}
	for i, amount := range amounts {
		request := order(fmt.Sprintf("amount-%d", i), 0)
		request.Money = amount
		require.NoError(t, provider.Validate(request))
		result := provider.Charge(t.Context(), request)
		require.Equal(t, psp.Succeeded, result.Verdict, "%+v", result)
		require.Equal(t, amount, result.Paid)
		asked := trade(request.Mark.OrderID, 0)
		asked.Money = amount
		require.Equal(t, amount, provider.Query(t.Context(), asked).Paid)
		require.Equal(t, amount.Amount, simulator.Ledger()[i].Amount)
	}
}

func TestCharges(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	first := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Succeeded, first.Verdict, "%+v", first)
	require.Equal(t, usd(1000), first.Paid)
	require.Regexp(t, "^pi_", first.TradeNo)

	repeated := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, first.TradeNo, repeated.TradeNo, "the charge's key gets the charge's intent")
	require.Equal(t, psp.Succeeded, repeated.Verdict)

	asked := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Succeeded, asked.Verdict)
	require.Equal(t, ours, asked.Mark)
	require.Equal(t, first.TradeNo, asked.TradeNo)
	require.Len(t, simulator.Ledger(), 1)

	// The idempotency key was used with another amount, so the charge is rejected and no
	// money moves.
	other := provider.Charge(t.Context(), order("order-1", 2000))
	require.Equal(t, psp.Terminal, other.Verdict)
	require.Equal(t, "idempotency_error", other.Code)
	require.Len(t, simulator.Ledger(), 1)
}

// The subject is set as the intent's description before the payment. If setting it fails, the
// payment still goes ahead.
func TestSubjectIsTheDescription(t *testing.T) {
	t.Parallel()
	const describes = "POST /v1/payment_intents/pi_1"
	for name, answer := range map[string]told{
		"taken": intent("requires_payment_method"), "refused": problem(http.StatusTooManyRequests, "invalid_request_error", "lock_timeout"),
		"cut off": {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{
				creates: {intent("requires_payment_method")}, describes: {answer}, confirms: {intent("succeeded")},
			})
			request := order("order-1", 1000)
			request.Subject = strings.Repeat("茶", 1001)
			require.Equal(t, psp.Succeeded, s.provider.Charge(t.Context(), request).Verdict)
			require.Equal(t, []string{creates, describes, confirms}, s.calls())
			require.Equal(t, strings.Repeat("茶", 1000), s.requests()[1].form.Get("description"))
			require.Empty(t, s.requests()[0].form.Get("description"), "a reconciler repeats the create, and knows no subject")
		})
	}
}

// Stripe rejects a different payment method under an idempotency key that has already paid.
// The adapter then reads the intent and reports the earlier success.
func TestPaidWithAnotherCard(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{
		creates:  {intent("requires_payment_method")},
		confirms: {problem(http.StatusBadRequest, "idempotency_error", "")},
		reads:    {intent("succeeded")},
	})
	result := s.provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Succeeded, result.Verdict)
	require.Equal(t, usd(1000), result.Paid)
	require.Equal(t, []string{creates, confirms, reads}, s.calls())
}

// A decline is final for its charge, because Stripe would replay it for 24 hours. The next
// charge uses new idempotency keys.
func TestDeclines(t *testing.T) {
	t.Parallel()
	for method, code := range map[string]string{
		"pm_card_visa_chargeDeclined":                  "generic_decline",
		"pm_card_visa_chargeDeclinedInsufficientFunds": "insufficient_funds",
		"pm_card_visa_chargeDeclinedLostCard":          "lost_card",
		"pm_card_visa_chargeDeclinedStolenCard":        "stolen_card",
		"pm_card_chargeDeclinedExpiredCard":            "expired_card",
		"pm_card_chargeDeclinedIncorrectCvc":           "incorrect_cvc",
		"pm_card_chargeDeclinedProcessingError":        "processing_error",
	} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			provider, simulator, _ := setup(t, nil)
			declined := provider.Charge(t.Context(), payingWith(order("order-1", 1000), method))
			require.Equal(t, psp.Terminal, declined.Verdict, "%+v", declined)
			require.Equal(t, code, declined.Code)
			require.Empty(t, simulator.Ledger())
			require.Equal(t, psp.Terminal, provider.Charge(t.Context(), payingWith(order("order-1", 1000), method)).Verdict)
			asked := provider.Query(t.Context(), trade("order-1", 1000))
			require.Equal(t, psp.Terminal, asked.Verdict)

			require.Equal(t, psp.Terminal, provider.Charge(t.Context(), order("order-1", 1000)).Verdict,
				"a good card under the declined charge's keys")
			require.Empty(t, simulator.Ledger())
			second := provider.Charge(t.Context(), charge(order("order-1", 1000), 2))
			require.Equal(t, psp.Succeeded, second.Verdict, "%+v", second)
			require.Len(t, simulator.Ledger(), 1)
		})
	}
}

func TestAuthentication(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	waiting := provider.Charge(t.Context(), payingWith(order("order-1", 1000), "pm_card_authenticationRequired"))
	require.Equal(t, psp.Pending, waiting.Verdict, "%+v", waiting)
	require.NotEmpty(t, waiting.Next["client_secret"])
	asked := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Pending, asked.Verdict)
	require.Equal(t, waiting.Next, asked.Next, "a query tells the client how to go on as well")
	require.Empty(t, simulator.Ledger())
}

// The idempotency keys are derived from the charge's reference, one for each step, and stay
// the same on every retry.
func TestIdempotencyKeys(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{creates: {intent("requires_payment_method")}, confirms: {intent("succeeded")}})
	for range 2 {
		require.Equal(t, psp.Succeeded, s.provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	}
	require.Equal(t, psp.Succeeded, s.provider.Charge(t.Context(), charge(order("order-1", 1000), 2)).Verdict)
	var sent []string
	for _, each := range s.requests() {
		sent = append(sent, each.key)
	}
	second := chargeID("order-1", 2)
	require.Equal(t, []string{
		"payonce/" + first + "-create", "payonce/" + first + "-confirm", "payonce/" + first + "-create", "payonce/" + first + "-confirm",
		"payonce/" + second + "-create", "payonce/" + second + "-confirm",
	}, sent)

	create := s.requests()[0].form
	require.Equal(t, "1000", create.Get("amount"))
	require.Equal(t, "usd", create.Get("currency"))
	require.Equal(t, "order-1", create.Get("metadata[order_id]"))
	require.Equal(t, first, create.Get("metadata[charge_id]"))
	require.Equal(t, "pm_card_visa", s.requests()[1].form.Get("payment_method"))
}

// An older payonce (schema version 3) used different idempotency keys and metadata. The adapter still finds and
// reports a charge that such a version began.
func TestChargeOfAnOlderProgram(t *testing.T) {
	t.Parallel()
	old := strings.Replace(intentJSON("pi_1", "succeeded"), metadata, `{"order_id":"order-1","attempt":"1"}`, 1)
	s := newServer(t, map[string][]told{creates: {again(told{http.StatusOK, old, false})}, reads: {{http.StatusOK, old, false}}, lists: {list(old)}})
	begun := psp.Trade{Number: "order-1/1", Mark: psp.Mark{OrderID: "order-1", ChargeID: first}, Money: usd(1000), StartedAt: time.Now()}
	require.Equal(t, psp.Succeeded, s.provider.Query(t.Context(), begun).Verdict)
	create := s.requests()[0]
	require.Equal(t, "payonce/order-1/1-create", create.key)
	require.Equal(t, url.Values{
		"amount": {"1000"}, "currency": {"usd"}, "metadata[order_id]": {"order-1"}, "metadata[attempt]": {"1"}, "payment_method_types[0]": {"card"},
	}, create.form, "a key with other parameters is refused")
	begun.StartedAt = time.Now().Add(-48 * time.Hour)
	require.Equal(t, psp.Succeeded, s.provider.Query(t.Context(), begun).Verdict)

	// Under schema version 3, payonce cancelled an unconfirmed intent and created a second one for the same charge.
	// Query must find the second intent.
	const readsNext = "GET /v1/payment_intents/pi_2"
	given := told{http.StatusOK, strings.Replace(old, "succeeded", "canceled", 1), false}
	next := told{http.StatusOK, strings.Replace(old, "pi_1", "pi_2", 1), false}
	s = newServer(t, map[string][]told{creates: {again(given), again(next)}, reads: {given}, readsNext: {next}})
	begun.StartedAt = time.Now()
	require.Equal(t, "pi_2", s.provider.Query(t.Context(), begun).TradeNo)
	require.Equal(t, "payonce/order-1/1.2-create", s.requests()[2].key)

	body := event("payment_intent.succeeded", old)
	n, err := s.provider.ParseNotification(t.Context(), signed(body, psptest.Keys(t).StripeWebhookSecret, time.Now()), []byte(body))
	require.NoError(t, err)
	require.Equal(t, "order-1/1", n.Number)
}

// No request is retried automatically, not even a request with an idempotency key whose
// connection breaks.
func TestNothingRepeatsItself(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{creates: {intent("requires_payment_method")}, confirms: {told{}}})
	result := s.provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.InDoubt, result.Verdict)
	require.Equal(t, "pi_1", result.TradeNo, "what to ask for")
	require.Equal(t, []string{creates, confirms}, s.calls())
}

// If Stripe has stored a server error under an idempotency key, the adapter retries the charge under a new key. After
// any other failure it keeps the key.
func TestKeptFailures(t *testing.T) {
	t.Parallel()
	failure := problem(http.StatusInternalServerError, "api_error", "")
	s := newServer(t, map[string][]told{
		creates: {again(failure), intent("requires_payment_method")}, confirms: {intent("succeeded")},
	})
	require.Equal(t, psp.Succeeded, s.provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.Equal(t, "payonce/"+first+".2-create", s.requests()[1].key)
	require.Equal(t, "payonce/"+first+".2-confirm", s.requests()[2].key)

	s = newServer(t, map[string][]told{creates: {failure}})
	require.Equal(t, psp.Transient, s.provider.Charge(t.Context(), order("order-1", 1000)).Verdict,
		"an intent that nobody confirmed moves no money")
	require.Len(t, s.requests(), 1)

	s = newServer(t, map[string][]told{creates: {again(failure)}})
	told := s.provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Terminal, told.Verdict, "no repetition can do better")
	require.Equal(t, "payonce_intents_spent", told.Code)
	require.Len(t, s.requests(), 8, "and no further")
}

// A status query does not cancel an intent that the buyer can still pay, because the buyer may be typing or looking
// for another card.
func TestInquiriesCancelNothing(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.ManualBuyer = true })
	for _, method := range []string{"card", "element", "checkout"} {
		request := by(method, order(method, 1000))
		asked := tradeOf(request)
		require.Equal(t, psp.NotFound, provider.Query(t.Context(), asked).Verdict)
		told := provider.Charge(t.Context(), request)
		require.Equal(t, psp.Pending, told.Verdict, "%+v", told)
		for _, asked.TradeNo = range []string{"", told.TradeNo} {
			provider.Query(t.Context(), asked)
			asked.StartedAt = time.Now().Add(-48 * time.Hour)
			provider.Query(t.Context(), asked)
		}
		psptest.Control(t, server.URL+"/buyer", `{"provider":"stripe","out_trade_no":"`+method+`","action":"decline"}`, nil)
		refused := provider.Query(t.Context(), asked)
		require.Equal(t, psp.Pending, refused.Verdict, "another card can pay: %+v", refused)
		require.NotEmpty(t, refused.Next)
		psptest.Control(t, server.URL+"/buyer", `{"provider":"stripe","out_trade_no":"`+method+`","action":"pay"}`, nil)
		require.Equal(t, psp.Succeeded, provider.Query(t.Context(), asked).Verdict)
	}
	require.Len(t, simulator.Ledger(), 3)
	require.Zero(t, simulator.Requests()["stripe/close"])
}

func TestIntentStatuses(t *testing.T) {
	t.Parallel()
	const tried = `"last_payment_error":{"type":"card_error","code":"card_declined","decline_code":"lost_card","message":"told"}`
	const unauthenticated = `"last_payment_error":{"type":"invalid_request_error","code":"payment_intent_authentication_failure"}`
	const byPage = `"automatic_payment_methods":{"enabled":true}`
	for name, test := range map[string]struct {
		answer  told
		verdict psp.Verdict
		code    string
	}{
		"paid":                {intent("succeeded"), psp.Succeeded, "succeeded"},
		"at work":             {intent("processing"), psp.Pending, "processing"},
		"authentication":      {intent("requires_action"), psp.Pending, "requires_action"},
		"untried":             {intent("requires_payment_method"), psp.NotFound, "requires_payment_method"},
		"to be confirmed":     {intent("requires_confirmation"), psp.NotFound, "requires_confirmation"},
		"not authenticated":   {intent("requires_payment_method", unauthenticated), psp.Pending, "payment_intent_authentication_failure"},
		"typing":              {intent("requires_payment_method", byPage), psp.Pending, "requires_payment_method"},
		"typing another card": {intent("requires_payment_method", byPage, tried), psp.Pending, "lost_card"},
		"cancelled":           {intent("canceled"), psp.Terminal, "canceled"},
		"authorized only":     {intent("requires_capture"), psp.InDoubt, "requires_capture"},
		"something new":       {intent("something_new"), psp.InDoubt, "something_new"},
		"no status":           {intent(""), psp.InDoubt, ""},
		"with edited metadata": {
			told{http.StatusOK, `{"id":"pi_1","status":"succeeded","amount_received":1000,"currency":"usd"}`, false},
			psp.Succeeded, "succeeded",
		},
		"an amount that is none": {told{http.StatusOK, `{"id":"pi_1","status":"succeeded","amount_received":1,"currency":"isk","metadata":` + metadata + `}`, false}, psp.InDoubt, "succeeded"},
		"no such intent":         {problem(http.StatusNotFound, "invalid_request_error", "resource_missing"), psp.InDoubt, "resource_missing"},
		"a failure":              {problem(http.StatusInternalServerError, "api_error", ""), psp.InDoubt, "api_error"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{reads: {test.answer}})
			asked := trade("order-1", 1000)
			asked.TradeNo = "pi_1"
			result := s.provider.Query(t.Context(), asked)
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
			require.Equal(t, test.code, result.Code)
			require.Equal(t, test.verdict == psp.Pending && test.code != "processing", result.Next["client_secret"] != "", "to go on with")
			require.Equal(t, []string{reads}, s.calls())
		})
	}
}

// An unpaid intent stays payable until it is cancelled. If the cancel call fails, Close reads the intent again, and
// reports it as closed only if it is cancelled.
func TestCloseIntents(t *testing.T) {
	t.Parallel()
	refused := problem(http.StatusBadRequest, "invalid_request_error", "payment_intent_unexpected_state")
	broken := problem(http.StatusInternalServerError, "api_error", "")
	const tried = `"last_payment_error":{"type":"card_error","code":"card_declined"}`
	for name, test := range map[string]struct {
		cancel, read told
		verdict      psp.Verdict
	}{
		"cancelled":                  {intent("canceled"), told{}, psp.Terminal},
		"cancelled before":           {refused, intent("canceled"), psp.Terminal},
		"cancelled, the answer lost": {told{}, intent("canceled"), psp.Terminal},
		"paid at the last moment":    {refused, intent("succeeded"), psp.Succeeded},
		"being paid":                 {refused, intent("processing"), psp.Pending},
		"not cancelled":              {broken, intent("requires_action"), psp.Pending},
		"untried, not cancelled":     {broken, intent("requires_payment_method"), psp.InDoubt},
		"refused, not cancelled":     {broken, intent("requires_payment_method", tried), psp.InDoubt},
		"not told":                   {broken, broken, psp.InDoubt},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{reads: {intent("requires_action"), test.read}, cancels: {test.cancel}, creates: {again(intent("requires_payment_method"))}})
			closing := trade("order-1", 1000)
			closing.TradeNo = "pi_1"
			result := s.provider.Close(t.Context(), closing)
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
		})
	}
}

// Close may run before the charge's first request has reached Stripe. It then creates the intent and cancels it. The
// late request finds the cancelled intent and is rejected, so no money moves.
func TestClosedBeforeItBegan(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	closed := provider.Close(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.NotFound, closed.Verdict)
	require.True(t, closed.Barred && closed.Spent)
	late := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Terminal, late.Verdict, "%+v", late)
	old := trade("order-1", 1000)
	old.StartedAt = time.Now().Add(-48 * time.Hour)
	require.Equal(t, psp.Terminal, provider.Close(t.Context(), old).Verdict)
	require.Empty(t, simulator.Ledger())
}

func TestChargeAfterAQueryFoundNothing(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	require.Equal(t, psp.NotFound, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Len(t, simulator.Ledger(), 1)
}

// Query normally finds an intent by repeating its create call. For an old charge, Stripe may have forgotten the
// idempotency key, so that call would make a second intent. Query must then search the list of intents.
func TestQueryAfterTheKeyIsForgotten(t *testing.T) {
	t.Parallel()
	old := trade("order-1", 1000)
	old.StartedAt = time.Now().Add(-25 * time.Hour)
	old.SentAt = old.StartedAt.Add(time.Hour)
	foreign := strings.NewReplacer("order-1", "order-9", first, chargeID("order-9", 1)).Replace(intentJSON("pi_9", "succeeded"))
	canceled := intentJSON("pi_2", "canceled")
	refused := intentJSON("pi_3", "canceled", `"last_payment_error":{"type":"card_error","code":"card_declined"}`)
	page := list(foreign)
	page.body = strings.Replace(page.body, `"has_more":false`, `"has_more":true`, 1)
	for name, test := range map[string]struct {
		answers []told
		verdict psp.Verdict
		pages   int
	}{
		"nothing":                   {[]told{list()}, psp.NotFound, 1},
		"others'":                   {[]told{list(foreign)}, psp.NotFound, 1},
		"paid":                      {[]told{list(foreign, canceled, intentJSON("pi_1", "succeeded"))}, psp.Succeeded, 1},
		"paid, on the second page":  {[]told{page, list(intentJSON("pi_1", "succeeded"))}, psp.Succeeded, 2},
		"cancelled, never tried":    {[]told{list(canceled)}, psp.NotFound, 1},
		"refused":                   {[]told{list(canceled, refused)}, psp.Terminal, 1},
		"the second page is broken": {[]told{page, problem(http.StatusInternalServerError, "api_error", "")}, psp.InDoubt, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{lists: test.answers})
			result := s.provider.Query(t.Context(), old)
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
			require.Len(t, s.requests(), test.pages)
			require.Equal(t, fmt.Sprint(old.StartedAt.Add(-10*time.Minute).Unix()), s.requests()[0].form.Get("created[gte]"))
			require.Equal(t, fmt.Sprint(old.SentAt.Add(20*time.Minute).Unix()), s.requests()[0].form.Get("created[lte]"))
		})
	}
}
