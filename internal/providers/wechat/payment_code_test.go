package wechat_test

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

const (
	buyersCode  = "130000000000000001"
	codePayCall = "POST /v3/pay/transactions/codepay"
	reverseCall = "POST /v3/pay/transactions/out-trade-no/order-1/reverse"
	queryCall   = "GET /v3/pay/transactions"
)

func scanned(fields map[string]string) psp.ChargeRequest {
	request := order("order-1", 1000)
	request.Fields = map[string]string{"auth_code": buyersCode, "store_id": "S1"}
	maps.Copy(request.Fields, fields)
	return request
}

func inState(t *testing.T, state string) told {
	t.Helper()
	return transaction(t, map[string]any{"trade_state": state, "transaction_id": nil})
}

func TestValidatePaymentCode(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	require.NoError(t, provider.Validate(scanned(nil)))
	for field, values := range map[string][]string{
		"auth_code":   {"", "13000000000000000", "1300000000000000011", "280000000000000001", buyersCode + "\n", "１30000000000000001"},
		"store_id":    {"", "store 1"},
		"time_expire": {"2026-01-02T15:04:05+08:00"},
		"openid":      {"o1"},
	} {
		for _, value := range values {
			err := provider.Validate(scanned(map[string]string{field: value}))
			psptest.RequireRejection(t, err, field)
			require.NotContains(t, err.Error(), "0000000")
		}
	}
	request := scanned(nil)
	request.Method = "native"
	psptest.RequireRejection(t, provider.Validate(request), "auth_code")
}

// The SDK has no type for these requests, so the expected bodies follow WeChat Pay's pages.
func TestPaymentCodeRequests(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string]told{codePayCall: inState(t, "USERPAYING"), reverseCall: {status: http.StatusOK, body: "{}"}, queryCall: inState(t, "REVOKED")})
	s.provider.Charge(t.Context(), scanned(map[string]string{"attach": "a", "goods_tag": "g", "device_id": "till7"}))
	s.provider.Close(t.Context(), psp.Trade{Number: "order-1", Direct: true, Reverse: true})
	keys := psptest.Keys(t)
	account := `"appid":"` + keys.WeChatAppID + `","mchid":"` + keys.WeChatMchID + `"`
	require.JSONEq(t, `{`+account+`,"description":"Tea","out_trade_no":"order-1","attach":"a","goods_tag":"g","payer":{"auth_code":"`+buyersCode+`"},
		"amount":{"total":1000,"currency":"CNY"},"scene_info":{"device_id":"till7","store_info":{"out_id":"S1"}}}`, s.requests()[0].body)
	require.JSONEq(t, `{`+account+`}`, s.requests()[1].body)
}

// recordingBodies is an HTTP transport that keeps the body of each response with status 200.
type recordingBodies struct{ bodies [][]byte }

func (r *recordingBodies) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	defer func(body io.Closer) { _ = body.Close() }(response.Body)
	body, err := io.ReadAll(response.Body)
	r.bodies, response.Body = append(r.bodies, body), io.NopCloser(bytes.NewReader(body))
	return response, err
}

func TestSimulatedPaymentCodeFitsTheSDKsTransaction(t *testing.T) {
	t.Parallel()
	recorder := &recordingBodies{}
	provider, _, _ := setup(t, func(config *wechat.Config, _ *pspsim.Options) { config.Client = &http.Client{Transport: recorder} })
	paid := provider.Charge(t.Context(), scanned(map[string]string{"auth_code": "100000000000000001"}))
	require.Equal(t, psp.Succeeded, paid.Verdict, "%+v", paid)
	reversed := provider.Close(t.Context(), psp.Trade{Number: "order-1", Direct: true, Reverse: true})
	require.True(t, reversed.Reversed, "%+v", reversed)
	require.Equal(t, paid.TradeNo, reversed.TradeNo)
	require.Len(t, recorder.bodies, 3)
	for _, body := range recorder.bodies {
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		require.NoError(t, decoder.Decode(new(payments.Transaction)), "%s", body)
	}
}

func TestPaymentCodeResponses(t *testing.T) {
	t.Parallel()
	notFound, broken := problem(http.StatusNotFound, "ORDER_NOT_EXIST"), problem(http.StatusInternalServerError, "SYSTEM_ERROR")
	unsigned := transaction(t, nil)
	unsigned.forge = withoutSignature
	for name, test := range map[string]struct {
		response, query told
		verdict         psp.Verdict
	}{
		"paid":                     {transaction(t, nil), broken, psp.Succeeded},
		"paid, unsigned":           {unsigned, broken, psp.InDoubt},
		"paid, no amount":          {transaction(t, map[string]any{"amount": nil}), broken, psp.InDoubt},
		"no state":                 {inState(t, ""), broken, psp.InDoubt},
		"no body":                  {told{status: http.StatusNoContent}, broken, psp.InDoubt},
		"password, as a state":     {inState(t, "USERPAYING"), broken, psp.Pending},
		"password, as a 202":       {problem(http.StatusAccepted, "USERPAYING"), broken, psp.Pending},
		"password, as a 400":       {problem(http.StatusBadRequest, "USERPAYING"), broken, psp.Pending},
		"failed, but not reversed": {inState(t, "PAYERROR"), broken, psp.Pending},
		"bank error":               {problem(http.StatusInternalServerError, "BANKERROR"), notFound, psp.InDoubt},
		"an unknown code":          {problem(http.StatusBadRequest, "SOMETHING_NEW"), notFound, psp.InDoubt},
		"no funds":                 {problem(http.StatusForbidden, "NOTENOUGH"), broken, psp.Terminal},
		"invalid code":             {problem(http.StatusBadRequest, "AUTH_CODE_INVALID"), notFound, psp.Terminal},
		"invalid code, paid":       {problem(http.StatusBadRequest, "AUTH_CODE_INVALID"), transaction(t, nil), psp.Succeeded},
		"invalid code, no query":   {problem(http.StatusBadRequest, "AUTH_CODE_INVALID"), broken, psp.InDoubt},
		"used, being paid":         {problem(http.StatusForbidden, "OUT_TRADE_NO_USED"), inState(t, "USERPAYING"), psp.Pending},
		"used, query lags":         {problem(http.StatusForbidden, "OUT_TRADE_NO_USED"), notFound, psp.InDoubt},
		"used, reversed":           {problem(http.StatusBadRequest, "ORDERREVERSED"), inState(t, "REVOKED"), psp.Transient},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := newServer(t, map[string]told{codePayCall: test.response, queryCall: test.query}).provider.Charge(t.Context(), scanned(nil))
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
			require.Equal(t, test.verdict == psp.Pending, result.Debiting)
		})
	}
}

func TestOnlyTheQueryConfirmsAReversal(t *testing.T) {
	t.Parallel()
	accepted, broken := told{status: http.StatusNoContent}, problem(http.StatusInternalServerError, "SYSTEM_ERROR")
	for name, test := range map[string]struct {
		response, query   told
		verdict           psp.Verdict
		reversed, refused bool
	}{
		"confirmed":            {accepted, inState(t, "REVOKED"), psp.Terminal, true, false},
		"shown as a refund":    {accepted, transaction(t, map[string]any{"trade_state": "REFUND"}), psp.Terminal, true, false},
		"its response is lost": {broken, inState(t, "REVOKED"), psp.Terminal, true, false},
		"the query lags":       {accepted, inState(t, "USERPAYING"), psp.InDoubt, false, false},
		"the query fails":      {accepted, broken, psp.InDoubt, false, false},
		"the buyer is paying":  {problem(http.StatusBadRequest, "USERPAYING"), inState(t, "USERPAYING"), psp.InDoubt, false, true},
		"refused, then paid":   {problem(http.StatusBadRequest, "USERPAYING"), transaction(t, nil), psp.Succeeded, false, true},
		"unknown, then paid":   {broken, transaction(t, nil), psp.Succeeded, false, false},
		"nothing to reverse":   {problem(http.StatusBadRequest, "TRADE_ERROR"), inState(t, "PAYERROR"), psp.Terminal, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string]told{reverseCall: test.response, queryCall: test.query})
			result := s.provider.Close(t.Context(), psp.Trade{Number: "order-1", Direct: true, Reverse: true})
			require.Equal(t, []any{test.verdict, test.reversed, test.refused},
				[]any{result.Verdict, result.Reversed, result.Reversal == psp.ReversalRefused}, "%+v", result)
		})
	}
}

func TestCloseOfAPaymentCodeOnlyQueries(t *testing.T) {
	t.Parallel()
	for age, reversible := range map[time.Duration]bool{-time.Hour: false, time.Minute: true} {
		s := newServer(t, map[string]told{queryCall: inState(t, "USERPAYING")})
		result := s.provider.Close(t.Context(), psp.Trade{Number: "order-1", Direct: true, StartedAt: time.Now().Add(-age)})
		require.Equal(t, reversible, result.Reversal == psp.ReversalDue)
		require.Len(t, s.requests(), 1)
	}
}
