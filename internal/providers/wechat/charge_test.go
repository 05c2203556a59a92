package wechat_test

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestValidate(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	fields := func(pairs ...string) map[string]string {
		made := map[string]string{}
		for i := 0; i < len(pairs); i += 2 {
			made[pairs[i]] = pairs[i+1]
		}
		return made
	}
	tests := map[string]struct {
		change func(*psp.ChargeRequest)
		field  string
	}{
		"fine":                  {func(*psp.ChargeRequest) {}, ""},
		"largest amount":        {func(r *psp.ChargeRequest) { r.Money = cny(100_000_000_00) }, ""},
		"zero":                  {func(r *psp.ChargeRequest) { r.Money = cny(0) }, "amount"},
		"dollars":               {func(r *psp.ChargeRequest) { r.Money.Currency = "USD" }, "currency"},
		"127 bytes":             {func(r *psp.ChargeRequest) { r.Subject = strings.Repeat("茶", 42) + "x" }, ""},
		"128 bytes":             {func(r *psp.ChargeRequest) { r.Subject = strings.Repeat("茶", 42) + "xy" }, ""},
		"unknown field":         {func(r *psp.ChargeRequest) { r.Fields = fields("colour", "red") }, "colour"},
		"unknown method":        {func(r *psp.ChargeRequest) { r.Method = "cash" }, "method"},
		"a field too long":      {func(r *psp.ChargeRequest) { r.Fields = fields("attach", strings.Repeat("a", 129)) }, "attach"},
		"jsapi without a buyer": {func(r *psp.ChargeRequest) { r.Method = "jsapi" }, "openid"},
		"jsapi with a buyer":    {func(r *psp.ChargeRequest) { r.Method, r.Fields = "jsapi", fields("openid", "o1") }, ""},
		"native with a buyer":   {func(r *psp.ChargeRequest) { r.Fields = fields("openid", "o1") }, "openid"},
		"app":                   {func(r *psp.ChargeRequest) { r.Method = "app" }, ""},
		"h5 without an address": {func(r *psp.ChargeRequest) { r.Method, r.Fields = "h5", fields("h5_type", "Wap") }, "payer_client_ip"},
		"h5 without a scene":    {func(r *psp.ChargeRequest) { r.Method, r.Fields = "h5", fields("payer_client_ip", "::1") }, "h5_type"},
		"h5 with another scene": {func(r *psp.ChargeRequest) {
			r.Method, r.Fields = "h5", fields("payer_client_ip", "::1", "h5_type", "wap")
		}, "h5_type"},
		"a scene too many": {func(r *psp.ChargeRequest) { r.Fields = fields("h5_type", "Wap") }, "h5_type"},
		"a time":           {func(r *psp.ChargeRequest) { r.Fields = fields("time_expire", "2026-01-02T15:04:05+08:00") }, ""},
		"no time":          {func(r *psp.ChargeRequest) { r.Fields = fields("time_expire", "tomorrow") }, "time_expire"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			request := order("order-1", 1000)
			test.change(&request)
			psptest.RequireRejection(t, provider.Validate(request), test.field)
		})
	}
}

// A request that WeChat Pay would reject as malformed is not sent at all.
func TestRejectedBeforeSending(t *testing.T) {
	t.Parallel()
	s := newServer(t, nil)
	require.Equal(t, psp.Terminal, s.provider.Refund(t.Context(), refundOf("r 1", 1)).Verdict)
	require.Equal(t, psp.Terminal, s.provider.Refund(t.Context(), refundOf(strings.Repeat("r", 65), 1)).Verdict)
	require.Empty(t, s.requests())
}

func TestChargeByEachMethod(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	tests := map[string]struct {
		request psp.ChargeRequest
		next    []string
	}{
		"native": {order("native-1", 1), []string{"code_url"}},
		"jsapi": {
			psp.ChargeRequest{Number: "jsapi-1", Money: cny(1050), Method: "jsapi", Fields: map[string]string{"openid": "o1"}},
			[]string{"prepay_id", "appId", "timeStamp", "nonceStr", "package", "signType", "paySign"},
		},
		"app": {
			psp.ChargeRequest{Number: "app-01", Money: cny(99_999_999_99), Method: "app"},
			[]string{"prepay_id", "appid", "partnerid", "prepayid", "package", "noncestr", "timestamp", "sign"},
		},
		"h5": {
			psp.ChargeRequest{Number: "h5-001", Money: cny(2), Method: "h5", Fields: map[string]string{
				"payer_client_ip": "127.0.0.1", "h5_type": "Wap", "attach": "7", "time_expire": "2126-01-02T15:04:05+08:00",
			}}, []string{"h5_url"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, provider.Validate(test.request))
			result := provider.Charge(t.Context(), test.request)
			require.Equal(t, psp.Pending, result.Verdict, "%+v", result)
			require.Len(t, result.Next, len(test.next))
			for _, each := range test.next {
				require.NotEmpty(t, result.Next[each], each)
			}
			asked := provider.Query(t.Context(), trade(test.request.Number, 0))
			require.Equal(t, psp.Succeeded, asked.Verdict, "%+v", asked)
			require.Equal(t, test.request.Money, asked.Paid)
			require.NotEmpty(t, asked.TradeNo)
		})
	}
	require.Len(t, simulator.Ledger(), len(tests))
}

// The parameters that the client passes to WeChat are joined into four lines and signed with the merchant's key
// (WeChat Pay docs, page 4012365339 for JSAPI and page 4012365340 for apps).
func TestClientSignatures(t *testing.T) {
	t.Parallel()
	made := psptest.Keys(t)
	block, _ := pem.Decode([]byte(made.WeChatMerchantPrivateKey))
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	require.NoError(t, err)
	verify := func(signature string, lines ...string) {
		t.Helper()
		digest := sha256.Sum256([]byte(strings.Join(lines, "\n") + "\n"))
		decoded, err := base64.StdEncoding.DecodeString(signature)
		require.NoError(t, err)
		require.NoError(t, rsa.VerifyPKCS1v15(&key.(*rsa.PrivateKey).PublicKey, crypto.SHA256, digest[:], decoded))
	}
	provider, _, _ := setup(t, nil)
	request := order("order-1", 1000)
	request.Method, request.Fields = "jsapi", map[string]string{"openid": "o1"}
	page := provider.Charge(t.Context(), request).Next
	require.Equal(t, "prepay_id="+page["prepay_id"], page["package"])
	verify(page["paySign"], made.WeChatAppID, page["timeStamp"], page["nonceStr"], page["package"])

	request = order("order-2", 1000)
	request.Method = "app"
	app := provider.Charge(t.Context(), request).Next
	require.Equal(t, "Sign=WXPay", app["package"])
	require.Equal(t, made.WeChatMchID, app["partnerid"])
	verify(app["sign"], made.WeChatAppID, app["timestamp"], app["noncestr"], app["prepayid"])
}

func TestRequestFields(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string]told{"POST /v3/pay/transactions/native": {status: http.StatusOK, body: `{"code_url":"weixin://1"}`}})
	request := order("order_1", 1050)
	request.Subject = ""
	request.Fields = map[string]string{
		"attach": "7", "goods_tag": "WXG", "payer_client_ip": "10.0.0.1", "device_id": "d1", "time_expire": "2126-01-02T15:04:05+08:00",
	}
	require.Equal(t, "weixin://1", s.provider.Charge(t.Context(), request).Next["code_url"])
	made := psptest.Keys(t)
	require.JSONEq(t, fmt.Sprintf(`{"appid":%q,"mchid":%q,"description":"order_1","out_trade_no":"order_1","attach":"7",
		"goods_tag":"WXG","time_expire":"2126-01-02T15:04:05+08:00","notify_url":%q,"amount":{"total":1050,"currency":"CNY"},
		"scene_info":{"payer_client_ip":"10.0.0.1","device_id":"d1"}}`, made.WeChatAppID, made.WeChatMchID, notifyURL),
		s.requests()[0].body)
	require.Equal(t, platformKeyID, s.requests()[0].header.Get("Wechatpay-Serial"), "the key that the answer is to be signed with")
}

// payonce and WeChat Pay both count in fen, so amounts pass unchanged.
func TestAmountsToTheLastFen(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for i, fen := range []int64{1, 9, 10, 99, 100, 101, 1050, 99_999, 12_345_678_90, 100_000_000_00} {
		id := fmt.Sprintf("amount_%d", i)
		require.Equal(t, psp.Pending, provider.Charge(t.Context(), order(id, fen)).Verdict)
		require.Equal(t, cny(fen), provider.Query(t.Context(), trade(id, fen)).Paid)
		require.Equal(t, fen, simulator.Ledger()[i].Amount)
	}
}

func TestDuplicates(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)

	again := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Succeeded, again.Verdict, "already paid becomes the success that it is")
	require.Equal(t, cny(1000), again.Paid)

	renamed := order("order-1", 1000)
	renamed.Subject = "Coffee"
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), renamed).Verdict, "paid, over this very amount")

	other := provider.Charge(t.Context(), order("order-1", 2000))
	require.Equal(t, psp.Terminal, other.Verdict)
	require.Equal(t, "OUT_TRADE_NO_USED", other.Code)
	require.Len(t, simulator.Ledger(), 1)
}

// Until the buyer pays, a request with the same parameters returns the same
// order, and a request with other parameters is rejected.
func TestDuplicatesOfAnUnpaidOrder(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *wechat.Config, o *pspsim.Options) { o.ManualBuyer = true })
	first := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Pending, first.Verdict)
	again := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Pending, again.Verdict)
	require.NotEqual(t, first.Next["code_url"], again.Next["code_url"], "a fresh code, which ends the old one")
	other := order("order-1", 1000)
	other.Subject = "Coffee"
	require.Equal(t, psp.InUse, provider.Charge(t.Context(), other).Collision)
	require.Equal(t, psp.NotFound, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	require.Empty(t, simulator.Ledger())
	psptest.Control(t, server.URL+"/buyer", `{"provider":"wechat","out_trade_no":"order-1","action":"pay"}`, nil)
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.Len(t, simulator.Ledger(), 1)
}

// If the connection drops after the money moved, a query finds the payment, and
// repeating the charge reports success without charging again.
func TestDropAfterTheMoneyMoved(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "charge", Fault: "drop_after"}))
	dropped := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.InDoubt, dropped.Verdict)
	require.Error(t, dropped.Err)
	asked := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Succeeded, asked.Verdict)
	require.Equal(t, cny(1000), asked.Paid)
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	require.Len(t, simulator.Ledger(), 1)
}

// transaction builds the response to an order query.
func transaction(t *testing.T, change map[string]any) told {
	t.Helper()
	made := psptest.Keys(t)
	content := map[string]any{
		"appid": made.WeChatAppID, "mchid": made.WeChatMchID, "out_trade_no": "order-1", "trade_state": "SUCCESS",
		"transaction_id": "4200", "amount": map[string]any{"total": 1000, "payer_total": 900, "currency": "CNY"},
	}
	maps.Copy(content, change)
	body, err := json.Marshal(content)
	require.NoError(t, err)
	return told{status: http.StatusOK, body: string(body)}
}

// If WeChat Pay rejects a charge because the order is already paid or the reference is in use, the adapter queries the
// order. That query decides the outcome.
func TestPaidAlready(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		code    string
		query   told
		verdict psp.Verdict
	}{
		"paid":                   {"ORDERPAID", transaction(t, nil), psp.Succeeded},
		"paid differently":       {"ORDERPAID", transaction(t, map[string]any{"amount": map[string]any{"total": 1, "currency": "CNY"}}), psp.Succeeded},
		"paid, no amount":        {"ORDERPAID", transaction(t, map[string]any{"amount": nil}), psp.InDoubt},
		"paid, other money":      {"ORDERPAID", transaction(t, map[string]any{"amount": map[string]any{"total": 1000, "currency": "USD"}}), psp.InDoubt},
		"another order's":        {"ORDERPAID", transaction(t, map[string]any{"out_trade_no": "order-2"}), psp.InDoubt},
		"another merchant's":     {"ORDERPAID", transaction(t, map[string]any{"mchid": "1900000009"}), psp.InDoubt},
		"no such order":          {"ORDERPAID", problem(http.StatusNotFound, "ORDER_NOT_EXIST"), psp.InDoubt},
		"query fails":            {"ORDERPAID", problem(http.StatusInternalServerError, "SYSTEM_ERROR"), psp.InDoubt},
		"used, paid":             {"OUT_TRADE_NO_USED", transaction(t, nil), psp.Succeeded},
		"used, paid differently": {"OUT_TRADE_NO_USED", transaction(t, map[string]any{"amount": map[string]any{"total": 1, "currency": "CNY"}}), psp.Terminal},
		"used, unpaid":           {"OUT_TRADE_NO_USED", transaction(t, map[string]any{"trade_state": "NOTPAY"}), psp.Transient},
		"used, query fails":      {"OUT_TRADE_NO_USED", problem(http.StatusInternalServerError, "SYSTEM_ERROR"), psp.InDoubt},
		"invalid, paid":          {"INVALID_REQUEST", transaction(t, nil), psp.Succeeded},
		"invalid, no such order": {"INVALID_REQUEST", problem(http.StatusNotFound, "ORDER_NOT_EXIST"), psp.Terminal},
		"closed":                 {"ORDER_CLOSED", transaction(t, map[string]any{"trade_state": "CLOSED"}), psp.Transient},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string]told{
				"POST /v3/pay/transactions/native": problem(http.StatusForbidden, test.code),
				"GET /v3/pay/transactions":         test.query,
			})
			result := s.provider.Charge(t.Context(), order("order-1", 1000))
			require.Equal(t, test.verdict, result.Verdict, "%+v", result)
			if name == "paid differently" {
				require.Equal(t, cny(1), result.Paid, "for the caller to compare")
			}
		})
	}
}

func TestTradeStates(t *testing.T) {
	t.Parallel()
	for state, verdict := range map[string]psp.Verdict{
		"SUCCESS": psp.Succeeded, "REFUND": psp.Succeeded, "NOTPAY": psp.NotFound, "USERPAYING": psp.Pending,
		"CLOSED": psp.Terminal, "REVOKED": psp.Terminal, "PAYERROR": psp.Terminal, "SOMETHING_NEW": psp.InDoubt, "": psp.InDoubt,
	} {
		s := newServer(t, map[string]told{"GET /v3/pay/transactions": transaction(t, map[string]any{"trade_state": state})})
		result := s.provider.Query(t.Context(), trade("order-1", 1000))
		require.Equal(t, verdict, result.Verdict, state)
		require.Equal(t, state, result.Code)
		require.Equal(t, state == "NOTPAY", result.Barred, state)
		require.Equal(t, verdict == psp.Succeeded, result.Paid == cny(1000), state)
	}
}

func TestUnbelievedAnswersAreInDoubt(t *testing.T) {
	t.Parallel()
	good := told{status: http.StatusOK, body: `{"code_url":"weixin://1"}`}
	forged := func(change func(http.Header)) told { return told{good.status, good.body, change} }
	probe := func(h http.Header) { h.Set("Wechatpay-Signature", "WECHATPAY/SIGNTEST/aGVsbG8=") }
	stale := func(h http.Header) {
		maps.Copy(h, signedHeader(t, good.body, time.Now().Add(-6*time.Minute)))
	}
	refusal := func(status int, code string, change func(http.Header)) told {
		return told{status, problem(status, code).body, change}
	}
	for name, answer := range map[string]told{
		"unsigned":              forged(withoutSignature),
		"a probe":               forged(probe),
		"stale":                 forged(stale),
		"another key":           forged(func(h http.Header) { h.Set("Wechatpay-Serial", "PUB_KEY_ID_9") }),
		"no code":               {status: http.StatusOK, body: `{}`},
		"an empty code":         {status: http.StatusOK, body: `{"code_url":""}`},
		"null":                  {status: http.StatusOK, body: `null`},
		"empty":                 {status: http.StatusOK},
		"no content":            {status: http.StatusNoContent},
		"a page":                {status: http.StatusBadGateway, body: `<html>502</html>`, forge: withoutSignature},
		"refusal like a probe":  refusal(http.StatusBadRequest, "PARAM_ERROR", probe),
		"refusal, other body":   refusal(http.StatusBadRequest, "PARAM_ERROR", stale),
		"rate, badly signed":    refusal(http.StatusTooManyRequests, "FREQUENCY_LIMITED", probe),
		"unknown code":          problem(http.StatusBadRequest, "SOMETHING_NEW"),
		"found":                 {status: http.StatusFound, forge: func(h http.Header) { h.Set("Location", "http://"+freeport.Closed()) }},
		"temporary redirect":    {status: http.StatusTemporaryRedirect, forge: func(h http.Header) { h.Set("Location", "http://"+freeport.Closed()) }},
		"gateway without code":  {status: http.StatusTooManyRequests, forge: withoutSignature},
		"not the code's string": {status: http.StatusBadRequest, body: `{"code":5}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string]told{"POST /v3/pay/transactions/native": answer})
			result := s.provider.Charge(t.Context(), order("order-1", 1000))
			require.Equal(t, psp.InDoubt, result.Verdict, "%+v", result)
			require.Len(t, s.requests(), 1)
		})
	}
}

// The SDK's error struct holds the response's status, headers and raw body. The SDK also decodes the JSON body into
// that struct, so a forged body can overwrite those three fields. Here it overwrites them with an older, validly
// signed response. The adapter must not accept the older response's signature as proof that the forged error is
// genuine.
func TestRejectionThatCarriesAnotherAnswer(t *testing.T) {
	t.Parallel()
	inner := `{"code":"PARAM_ERROR"}`
	header, err := json.Marshal(signedHeader(t, inner, time.Now()))
	require.NoError(t, err)
	body := fmt.Sprintf(`{"code":"ORDER_NOT_EXIST","Body":%q,"Header":%s,"StatusCode":404}`, inner, header)
	s := newServer(t, map[string]told{
		"GET /v3/pay/transactions": {status: http.StatusBadRequest, body: body, forge: withoutSignature},
	})
	require.Equal(t, psp.InDoubt, s.provider.Query(t.Context(), trade("order-1", 1000)).Verdict)

	s = newServer(t, map[string]told{
		"GET /v3/pay/transactions": {status: http.StatusBadRequest, body: `{"code":"ORDER_NOT_EXIST","StatusCode":404}`},
	})
	require.Equal(t, psp.InDoubt, s.provider.Query(t.Context(), trade("order-1", 1000)).Verdict, "nor is the status the body's")
}

// WeChat Pay does not sign the 401 for a request that fails authentication. The adapter still trusts it to mean that
// the charge or refund was not processed.
func TestUnsignedRejectionAtTheGate(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"SIGN_ERROR", "SOMETHING_NEW"} {
		answer := problem(http.StatusUnauthorized, code)
		answer.forge = withoutSignature
		s := newServer(t, map[string]told{"POST /v3/": answer, "GET /v3/": answer})
		require.Equal(t, psp.Transient, s.provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
		require.Equal(t, psp.Transient, s.provider.Refund(t.Context(), refundOf("r1", 1)).Verdict)
		require.Equal(t, psp.InDoubt, s.provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	}
}

// A rejected query says nothing about the money, whatever its code means for a
// charge.
func TestRejectedQueryIsInDoubt(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"PARAM_ERROR", "NO_AUTH", "SIGN_ERROR", "FREQUENCY_LIMITED", "ORDERPAID"} {
		s := newServer(t, map[string]told{"GET /v3/": problem(http.StatusBadRequest, code)})
		require.Equal(t, psp.InDoubt, s.provider.Query(t.Context(), trade("order-1", 1000)).Verdict, code)
		require.Equal(t, psp.InDoubt, s.provider.QueryRefund(t.Context(), refundOf("r1", 1)).Verdict, code)
	}
	unsigned := problem(http.StatusNotFound, "ORDER_NOT_EXIST")
	unsigned.forge = withoutSignature
	s := newServer(t, map[string]told{"GET /v3/": unsigned})
	require.Equal(t, psp.InDoubt, s.provider.Query(t.Context(), trade("order-1", 1000)).Verdict,
		"that there is no such order is believed only when it is signed")
}

func TestCloseOrders(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *wechat.Config, o *pspsim.Options) { o.ManualBuyer = true })
	require.Equal(t, psp.NotFound, provider.Close(t.Context(), trade("order-1", 1000)).Verdict)
	provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Terminal, provider.Close(t.Context(), trade("order-1", 1000)).Verdict)
	require.Equal(t, psp.Terminal, provider.Close(t.Context(), trade("order-1", 1000)).Verdict, "closed again")
	asked := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Terminal, asked.Verdict)
	require.Equal(t, "CLOSED", asked.Code)
	closed := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.InUse, closed.Collision)
	require.Equal(t, "ORDER_CLOSED", closed.Code)

	provider.Charge(t.Context(), order("order-2", 1000))
	psptest.Control(t, server.URL+"/buyer", `{"provider":"wechat","out_trade_no":"order-2","action":"pay"}`, nil)
	late := provider.Close(t.Context(), trade("order-2", 1000))
	require.Equal(t, psp.Succeeded, late.Verdict, "the buyer was faster")
	require.Equal(t, cny(1000), late.Paid)
	require.Len(t, simulator.Ledger(), 1)
}

// A refunded order is still reported as paid.
func TestRefundedOrderWasPaid(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.Pending, provider.Refund(t.Context(), refundOf("r1", 1000)).Verdict)
	asked := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Succeeded, asked.Verdict)
	require.Equal(t, "REFUND", asked.Code)
	require.Equal(t, cny(1000), asked.Paid)
}
