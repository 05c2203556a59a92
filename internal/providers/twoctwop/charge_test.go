package twoctwop_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestValidate(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		change func(*psp.ChargeRequest)
		field  string
	}{
		"fine":               {func(*psp.ChargeRequest) {}, ""},
		"largest amount":     {func(r *psp.ChargeRequest) { r.Money = sgd(99_999_999_999_999) }, ""},
		"above it":           {func(r *psp.ChargeRequest) { r.Money = sgd(100_000_000_000_000) }, "amount"},
		"zero":               {func(r *psp.ChargeRequest) { r.Money = sgd(0) }, "amount"},
		"no currency":        {func(r *psp.ChargeRequest) { r.Money.Currency = "702" }, "currency"},
		"yen":                {func(r *psp.ChargeRequest) { r.Money = money.Money{Amount: 1, Currency: "JPY"} }, ""},
		"250 characters":     {func(r *psp.ChargeRequest) { r.Subject = strings.Repeat("茶", 250) }, ""},
		"251 characters":     {func(r *psp.ChargeRequest) { r.Subject = strings.Repeat("茶", 251) }, ""},
		"251 once escaped":   {func(r *psp.ChargeRequest) { r.Subject = strings.Repeat("t", 247) + "<" }, ""},
		"unknown field":      {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"colour": "red"} }, "colour"},
		"a field too long":   {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"locale": "abcdefghijk"} }, "locale"},
		"a payment channel":  {func(r *psp.ChargeRequest) { r.Method = "PPQR" }, ""},
		"seven letters":      {func(r *psp.ChargeRequest) { r.Method = "EWALLET" }, ""},
		"no payment channel": {func(r *psp.ChargeRequest) { r.Method = "credit card" }, "method"},
		"a page to return to": {func(r *psp.ChargeRequest) {
			r.Fields = map[string]string{"frontendReturnUrl": "https://shop.example/done", "locale": "th"}
		}, ""},
		"relative return URL": {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"return_url": "/done"} }, "return_url"},
		"return URL without a scheme": {
			func(r *psp.ChargeRequest) { r.Fields = map[string]string{"frontendReturnUrl": "//shop.example/done"} }, "frontendReturnUrl",
		},
		"return to an app":   {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"return_url": "shop://done"} }, ""},
		"by the common name": {func(r *psp.ChargeRequest) { r.Fields = map[string]string{"return_url": "https://shop.example/done"} }, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			provider, simulator, _ := setup(t, nil)
			request := order("order1", 1000)
			test.change(&request)
			psptest.RequireRejection(t, provider.Validate(request), test.field)
			if test.field == "" {
				require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict, "the simulator agrees")
				return
			}
			require.Equal(t, psp.Terminal, provider.Charge(t.Context(), request).Verdict)
			require.Empty(t, simulator.Requests(), "it is not even sent")
		})
	}
}

// Any order ID yields a merchant reference that 2C2P accepts for every method that the
// buyer can choose.
func TestNumbers(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	for method, most := range map[string]int{"": 20, "QR": 20, "PPQR": 20, "CC": 50} {
		for _, orderID := range []string{"order-1", "茶 2", strings.Repeat("o", 64)} {
			_, stem := provider.Numbers(method).For("", orderID, ours.ChargeID)
			for _, number := range []string{stem + (method + "aaaaaa")[:6], stem + (method + "777777")[:6]} {
				require.LessOrEqual(t, len(number), most)
				request := order(number, 1000)
				request.Method = method
				require.NoError(t, provider.Validate(request))
				require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict, "%s %s", method, number)
			}
		}
	}
}

func TestChargeIsAPageToPayOn(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.ManualBuyer = true })
	first := provider.Charge(t.Context(), order("order1", 1000))
	require.Equal(t, psp.Pending, first.Verdict, "%+v", first)
	require.Contains(t, first.Next["payment_url"], server.URL+"/pay/")
	require.NotEmpty(t, first.Next["payment_token"])
	require.Equal(t, first.Next, provider.Charge(t.Context(), order("order1", 1000)).Next, "a retry gets the same page")
	require.Empty(t, simulator.Ledger())
	require.Equal(t, psp.NotFound, provider.Query(t.Context(), trade("order1", 1000)).Verdict, "nobody has begun to pay")
}

// Amounts survive the round trip exactly, to the last minor unit.
func TestAmounts(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for i, amount := range []money.Money{
		{Amount: 1, Currency: "SGD"}, {Amount: 99_999_999_999_999, Currency: "THB"}, {Amount: 1050, Currency: "MYR"},
		{Amount: 1, Currency: "JPY"}, {Amount: 999_999_999_999, Currency: "VND"}, {Amount: 1, Currency: "KWD"},
		{Amount: 999_999_999_999_999, Currency: "BHD"}, {Amount: 1500, Currency: "IDR"}, {Amount: 10, Currency: "HKD"},
	} {
		id := fmt.Sprintf("order%d", i)
		request := psp.ChargeRequest{Number: id, Money: amount}
		require.NoError(t, provider.Validate(request))
		require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict, "%+v", amount)
		entry := simulator.Ledger()[i]
		require.Equal(t, amount, money.Money{Amount: entry.Amount, Currency: entry.Currency})
		told := provider.Query(t.Context(), psp.Trade{Number: id, Money: amount})
		require.Equal(t, psp.Succeeded, told.Verdict)
		require.Equal(t, amount, told.Paid)
		require.NotEmpty(t, told.TradeNo)
	}
}

func TestAmountsOfAnswers(t *testing.T) {
	t.Parallel()
	for told, verdict := range map[string]psp.Verdict{
		`10.00`: psp.Succeeded, `10`: psp.Succeeded, `"10.00000"`: psp.Succeeded, `"000000000010.00000"`: psp.Succeeded,
		`10.001`: psp.InDoubt, `1e1`: psp.InDoubt, `-10.00`: psp.InDoubt, `0.00`: psp.InDoubt, `null`: psp.InDoubt,
		`""`: psp.InDoubt, `"ten"`: psp.InDoubt, `true`: psp.InDoubt, `1000000000000`: psp.InDoubt,
	} {
		provider := speaking(t, func(string) string {
			return signed(t, `{"merchantID":"JT01","invoiceNo":"order1","respCode":"0000","currencyCode":"SGD","amount":`+told+`}`)
		})
		result := provider.Query(t.Context(), trade("order1", 1000))
		require.Equal(t, verdict, result.Verdict, told)
		if verdict == psp.Succeeded {
			require.Equal(t, sgd(1000), result.Paid)
		}
	}
}

// If 2C2P rejects an invoice as a duplicate, the adapter queries it, and reports success
// if it is paid.
func TestPaidAlready(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	second := order("order1", 1000)
	second.Subject = "Tea, again"
	told := provider.Charge(t.Context(), second)
	require.Equal(t, psp.Succeeded, told.Verdict)
	require.Equal(t, sgd(1000), told.Paid)
	other := provider.Charge(t.Context(), order("order1", 1001))
	require.Equal(t, psp.Succeeded, other.Verdict)
	require.Equal(t, sgd(1000), other.Paid, "for the caller to compare")
	require.Len(t, simulator.Ledger(), 1)
}

func TestTakenNumber(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.ManualBuyer = true })
	provider.Charge(t.Context(), order("order1", 1000))
	other := provider.Charge(t.Context(), order("order1", 1001))
	require.Equal(t, psp.Transient, other.Verdict)
	require.True(t, other.Spent && other.Collision == psp.InUse)
	require.Equal(t, "9015", other.Code)
	require.Empty(t, simulator.Ledger())
}

func TestDuplicatesFollowFromTheInquiry(t *testing.T) {
	t.Parallel()
	for _, duplicate := range []string{"9015", "5005"} {
		for inquiry, verdict := range map[string]psp.Verdict{
			"0000": psp.Succeeded, "2001": psp.Pending, "4005": psp.Transient, "2002": psp.Transient, "2003": psp.InDoubt, "0999": psp.InDoubt,
		} {
			provider := speaking(t, func(path string) string {
				if strings.HasSuffix(path, "/paymentToken") {
					return signed(t, `{"respCode":"`+duplicate+`","respDesc":"Existing Invoice Number"}`)
				}
				return signed(t, `{"merchantID":"JT01","invoiceNo":"order1","amount":"10.00","currencyCode":"SGD","respCode":"`+inquiry+`"}`)
			})
			require.Equal(t, verdict, provider.Charge(t.Context(), order("order1", 1000)).Verdict, inquiry)
		}
	}
}

// A rejected query says nothing about the payment, whatever its code means for a charge.
func TestRejectedQueryIsInDoubt(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"9007", "9042", "9004", "9059", "0999", "7777", ""} {
		for _, answer := range []string{signed(t, `{"respCode":"`+code+`"}`), `{"respCode":"` + code + `"}`} {
			provider := speaking(t, func(string) string { return answer })
			require.Equal(t, psp.InDoubt, provider.Query(t.Context(), trade("order1", 1000)).Verdict, answer)
		}
	}
}

func TestUnbelievedAnswersAreInDoubt(t *testing.T) {
	t.Parallel()
	other := psptest.OtherKeys(t)
	for _, body := range []string{
		strings.Replace(signed(t, `{"respCode":"9059"}`), `"}`, `x"}`, 1),
		signedBy(t, `{"respCode":"0000","webPaymentUrl":"https://evil.example"}`, other.TwoCTwoPSecretKey),
		`{"respCode":"0000","webPaymentUrl":"https://evil.example"}`, `{"respCode":"7777"}`,
		signed(t, `{"respCode":"7777"}`), signed(t, `{"respCode":"0000"}`), signed(t, `{}`),
		`{"payload":""}`, `{"payload":"eyJhbGciOiJub25lIn0.eyJyZXNwQ29kZSI6IjAwMDAifQ."}`, `{}`, ``, `<html>502 Bad Gateway</html>`,
	} {
		provider := speaking(t, func(string) string { return body })
		require.Equal(t, psp.InDoubt, provider.Charge(t.Context(), order("order1", 1000)).Verdict, body)
	}
}

// A query's response is trusted only if it names the invoice that was queried.
func TestAnotherInvoiceIsInDoubt(t *testing.T) {
	t.Parallel()
	for claims, verdict := range map[string]psp.Verdict{
		`{"merchantID":"JT01","invoiceNo":"order2","amount":"10.00","currencyCode":"SGD","respCode":"0000"}`: psp.InDoubt,
		`{"merchantID":"JT02","invoiceNo":"order1","amount":"10.00","currencyCode":"SGD","respCode":"0000"}`: psp.InDoubt,
		`{"amount":"10.00","currencyCode":"SGD","respCode":"0000"}`:                                          psp.InDoubt,
		`{"merchantID":"JT01","invoiceNo":"order2","respCode":"4005"}`:                                       psp.InDoubt,
		`{"merchantID":"JT01","invoiceNo":"order2","respCode":"2002"}`:                                       psp.InDoubt,
		`{"respCode":"2002","respDesc":"Transaction not found"}`:                                             psp.NotFound,
	} {
		provider := speaking(t, func(string) string { return signed(t, claims) })
		require.Equal(t, verdict, provider.Query(t.Context(), trade("order1", 1000)).Verdict, claims)
	}
}

func TestHTTPErrorsAreInDoubt(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	for _, status := range []int{http.StatusFound, http.StatusTemporaryRedirect, http.StatusBadGateway, http.StatusTooManyRequests} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/paymentInquiry") {
				_, _ = io.WriteString(w, signed(t, paidClaims))
				return
			}
			w.Header().Set("Location", "http://"+freeport.Closed()+"/")
			w.WriteHeader(status)
		}))
		t.Cleanup(server.Close)
		provider, err := twoctwop.New(configOf(made, server.URL))
		require.NoError(t, err)
		require.Equal(t, psp.InDoubt, provider.Charge(t.Context(), order("order1", 1000)).Verdict, status)
		require.Equal(t, psp.InDoubt, provider.Refund(t.Context(), refundOf("r1", 1)).Verdict, status)
	}
}

func TestCancelledPayment(t *testing.T) {
	t.Parallel()
	provider, _, server := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.ManualBuyer = true })
	provider.Charge(t.Context(), order("order1", 1000))
	psptest.Control(t, server.URL+"/buyer", `{"provider":"2c2p","out_trade_no":"order1","action":"cancel"}`, nil)
	asked := provider.Query(t.Context(), trade("order1", 1000))
	require.Equal(t, psp.Terminal, asked.Verdict)
	require.Equal(t, "0003", asked.Code)
}

// 2C2P has no call to close a payment, so an unpaid charge is closed only once its page
// has expired.
func TestClosedWithItsPage(t *testing.T) {
	t.Parallel()
	for code, verdicts := range map[string]struct{ early, late psp.Verdict }{
		"2002": {psp.Pending, psp.Terminal}, "4005": {psp.Pending, psp.Terminal}, "2001": {psp.Pending, psp.Pending},
		"0001": {psp.Pending, psp.Pending}, "0000": {psp.Succeeded, psp.Succeeded}, "0999": {psp.InDoubt, psp.InDoubt},
	} {
		provider := speaking(t, func(string) string {
			return signed(t, `{"merchantID":"JT01","invoiceNo":"order1","amount":"10.00","currencyCode":"SGD","respCode":"`+code+`"}`)
		})
		closing := trade("order1", 1000)
		closing.StartedAt = time.Now().Add(-30 * time.Minute)
		require.Equal(t, verdicts.early, provider.Close(t.Context(), closing).Verdict, code)
		closing.StartedAt = time.Now().Add(-2 * time.Hour)
		require.Equal(t, verdicts.late, provider.Close(t.Context(), closing).Verdict, code)
		closing.ExpiresAt = time.Now().Add(20 * time.Hour)
		require.Equal(t, verdicts.late, provider.Close(t.Context(), closing).Verdict, "who has not begun cannot, however long the order lives: %s", code)
	}
}

// A fully refunded payment is still reported as paid.
func TestRefundedPaymentWasPaid(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), refundOf("r1", 1000)).Verdict)
	asked := provider.Query(t.Context(), trade("order1", 1000))
	require.Equal(t, psp.Succeeded, asked.Verdict)
	require.Equal(t, "4120", asked.Code)
	require.True(t, asked.Refunded)
	require.Equal(t, sgd(1000), asked.Paid)
}

// Some codes say that the buyer paid, but not as requested. Such a payment needs a case, but payonce opens one only if
// the paid amount differs from the order's. With these codes, 2C2P's amount may still equal the order's, or be
// unreadable. The adapter then reports a paid amount of zero, to force a case.
//
// A late payment (5017) counts as a normal payment (FF-51 in tests/fault-patterns.md).
func TestQueryOfAPaymentThatIsNotAsAsked(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		code, amount string
		paid         money.Money
	}{
		{"5015", "10.00", sgd(0)}, {"5015", "11.00", sgd(1100)}, {"5016", "10.00", sgd(0)}, {"5016", "9.00", sgd(900)},
		{"4010", "10.00", sgd(0)}, {"4008", "10.00", sgd(0)}, {"5016", "x", sgd(0)}, {"5017", "10.00", sgd(1000)},
	} {
		provider := speaking(t, func(string) string {
			return signed(t, strings.NewReplacer("0000", test.code, "10.00", test.amount).Replace(paidClaims))
		})
		told := provider.Query(t.Context(), trade("order1", 1000))
		require.Equal(t, psp.Succeeded, told.Verdict, "%+v", test)
		require.Equal(t, test.paid, told.Paid, "%+v", test)
		require.Equal(t, "77", told.TradeNo)
	}
}

func TestUnclearResultIsNeverReportedAsAPayment(t *testing.T) {
	t.Parallel()
	old := trade("order1", 1000)
	old.StartedAt = time.Now().Add(-2 * time.Hour)
	for name, answer := range map[string]string{
		"unclear": signed(t, strings.Replace(paidClaims, "0000", "4091", 1)),
		"unknown": signed(t, strings.Replace(paidClaims, "0000", "4777", 1)),
		"refused": signed(t, `{"respCode":"9042","respDesc":"Hash value mismatch"}`), "unreadable": "no JSON",
	} {
		provider := speaking(t, func(string) string { return answer })
		require.Equal(t, psp.InDoubt, provider.Close(t.Context(), old).Verdict, name)
	}
}

// The page expires with the order, in the merchant's time zone. If 2C2P rejects that
// expiry, the page gets 2C2P's default expiry, and the buyer can still pay.
func TestPageEndsWithTheOrder(t *testing.T) {
	t.Parallel()
	for zone, offset := range map[string]int{"+08:00": 8, "+07:00": 7} {
		var asked []map[string]any
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			asked = append(asked, claimsOf(t, r.Body))
			if len(asked) == 1 {
				_, _ = io.WriteString(w, signed(t, `{"respCode":"9008","respDesc":"Invalid Payment Expiry"}`))
				return
			}
			_, _ = io.WriteString(w, signed(t, `{"respCode":"0000","webPaymentUrl":"https://pay.example/1","paymentToken":"t"}`))
		}))
		t.Cleanup(server.Close)
		made := psptest.Keys(t)
		config := configOf(made, server.URL)
		config.TimeZone = zone
		provider, err := twoctwop.New(config)
		require.NoError(t, err)
		request := order("order1", 1000)
		request.ExpiresAt = time.Date(2031, 12, 20, 10, 30, 0, 0, time.UTC)
		told := provider.Charge(t.Context(), request)
		require.Equal(t, psp.Pending, told.Verdict, "%+v", told)
		require.Len(t, asked, 2)
		require.Equal(t, fmt.Sprintf("2031-12-20 %d:30:00", 10+offset), asked[0]["paymentExpiry"])
		require.NotContains(t, asked[1], "paymentExpiry")
		delete(asked[0], "paymentExpiry")
		require.Equal(t, asked[0], asked[1])
	}
	provider, _, server := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.ManualBuyer = true })
	request := order("order1", 1000)
	request.ExpiresAt = time.Now().Add(10 * time.Minute)
	require.Equal(t, request.ExpiresAt, provider.Charge(t.Context(), request).PayableUntil)
	psptest.Control(t, server.URL+"/clock", `{"pass":"9m"}`, nil)
	require.Equal(t, psp.NotFound, provider.Query(t.Context(), trade("order1", 1000)).Verdict)
	psptest.Control(t, server.URL+"/clock", `{"pass":"2m"}`, nil)
	require.Equal(t, "5009", provider.Query(t.Context(), trade("order1", 1000)).Code)
}

// Amounts must have the format in 2C2P's documentation, and the simulator rejects any other. A payment in IDR has no
// decimals. A refund has two decimals, even in a currency that has none.
func TestAmountsAsDocumented(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for i, paid := range []money.Money{{Amount: 150000, Currency: "IDR"}, {Amount: 1050, Currency: "JPY"}, {Amount: 1234560, Currency: "KWD"}} {
		request := order(fmt.Sprintf("order%d", i), 0)
		request.Money = paid
		require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict, "%+v", paid)
		part := paid
		part.Amount /= 2
		asked := psp.RefundRequest{Trade: psp.Trade{Number: request.Number, Money: paid}, RefundID: "r1", Money: part}
		require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), asked).Verdict, "%+v", paid)
		require.Equal(t, psp.Succeeded, provider.QueryRefund(t.Context(), asked).Verdict, "%+v", paid)
		require.Equal(t, part.Amount, simulator.Ledger()[2*i+1].Amount)
	}
	sen := order("order9", 0)
	sen.Money = money.Money{Amount: 150001, Currency: "IDR"}
	psptest.RequireRejection(t, provider.Validate(sen), "amount")
}
