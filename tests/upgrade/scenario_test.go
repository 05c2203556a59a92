//go:build slow

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/demoenv"
)

// currencies maps each provider that the releases support to the currency that the tests use with it.
var currencies = map[string]string{"alipay": "CNY", "wechat": "CNY", "stripe": "USD", "2c2p": "SGD"}

// scenario drives a server and a simulator. It uses only HTTP, so either program may come from an old release.
type scenario struct {
	t                 *testing.T
	release           Release
	server, simulator string
	calls             []call
}

func chargeCall(order, provider string) call {
	request := demoenv.Charge(order, provider, 1000, currencies[provider])
	if provider == "alipay" {
		request["method"] = "native"
	}
	body, _ := json.Marshal(request)
	return call{Method: http.MethodPost, Path: "/v1/charges", Key: "charge-" + order, Body: string(body)}
}

func refundCall(order, refund string, amount int) call {
	return call{
		Method: http.MethodPost, Path: "/v1/refunds", Key: "refund-" + refund,
		Body: fmt.Sprintf(`{"order_id":%q,"refund_id":%q,"amount":%d}`, order, refund, amount),
	}
}

func orderCall(order string) call { return call{Method: http.MethodGet, Path: "/v1/orders/" + order} }

// poll repeats a request until its response has the status and contains the text.
func (s *scenario) poll(c call, status int, text string) answer {
	s.t.Helper()
	var got answer
	require.Eventually(s.t, func() bool {
		var err error
		got, err = c.send(s.t.Context(), s.server)
		return err == nil && got.Status == status && strings.Contains(got.Body, text)
	}, time.Minute, 100*time.Millisecond, "%s %s: want %d %s, got %v", c.Path, c.Key, status, text, &got)
	return got
}

// send repeats a request until it gets the given status, and records the request in s.calls. If the status is below
// 500, it records the response too, because a later retry must get the same response.
func (s *scenario) send(c call, status int) call {
	s.t.Helper()
	if got := s.poll(c, status, ""); status < http.StatusInternalServerError {
		c.Answer = got
	}
	s.calls = append(s.calls, c)
	return c
}

func (s *scenario) control(path, body string, values ...any) {
	s.t.Helper()
	got, err := call{Method: http.MethodPost, Path: path, Body: fmt.Sprintf(body, values...)}.send(s.t.Context(), s.simulator)
	require.NoError(s.t, err)
	require.Equal(s.t, http.StatusOK, got.Status, got.Body)
}

func (s *scenario) armFault(provider, op, fault string, times int) {
	s.t.Helper()
	s.control("/faults", `{"provider":%q,"op":%q,"fault":%q,"times":%d}`, provider, op, fault, times)
}

// holdBuyer makes the buyer of an order wait instead of paying.
func (s *scenario) holdBuyer(order string) {
	s.t.Helper()
	hold := call{Method: http.MethodPut, Path: "/buyer", Body: `{"buyer":"waits","orders":"` + order + `"}`}
	got, err := hold.send(s.t.Context(), s.simulator)
	require.NoError(s.t, err)
	require.Equal(s.t, http.StatusOK, got.Status, got.Body)
}

// pay charges an order, waits until it is paid and returns the id of the charge.
func (s *scenario) pay(order, provider string) string {
	s.t.Helper()
	s.send(chargeCall(order, provider), http.StatusCreated)
	var paid struct {
		ChargeID string `json:"paid_charge_id"`
	}
	require.NoError(s.t, json.Unmarshal([]byte(s.poll(orderCall(order), http.StatusOK, `"status":"paid"`).Body), &paid))
	return paid.ChargeID
}

// leaveFailedRefund makes a refund that the old release records as failed. Alipay rejects the refund. The other
// providers return a system error, and the status query then finds nothing. The returned request retries the same
// refund_id under a new key.
func (s *scenario) leaveFailedRefund(provider string) call {
	s.t.Helper()
	order := "late" + provider
	s.pay(order, provider)
	fault, status := "error_before", http.StatusServiceUnavailable
	if provider == "alipay" { // Alipay's system error counts as a failure only after a minute, so use a rejection, which counts at once
		fault, status = "decline", http.StatusPaymentRequired
	}
	s.armFault(provider, "refund", fault, 1)
	refund := s.send(refundCall(order, order+"1", 300), status)
	refund.Key += "-again"
	return refund
}

// leaveInDoubt makes a refund and a charge that the provider applied and whose responses
// were lost. The provider's status queries fail from then on.
func (s *scenario) leaveInDoubt(provider, paidOrder, refundID string) []call {
	s.t.Helper()
	if provider == "2c2p" && s.release.Schema >= 12 { // The refund first queries the currency. Let that succeed.
		s.control("/faults", `{"provider":"2c2p","op":"query","fault":"delay","delay_ms":1}`)
	}
	s.armFault(provider, "query", "drop_after", 1000)
	s.armFault(provider, "refund", "drop_after", 1)
	s.armFault(provider, "charge", "drop_after", 1)
	return []call{
		s.send(refundCall(paidOrder, refundID, 300), http.StatusGatewayTimeout),
		s.send(chargeCall("unclear"+provider, provider), http.StatusGatewayTimeout),
	}
}

// failWebhooks makes provider webhooks fail until restore is called, so that they cannot resolve the operations in
// doubt.
func failWebhooks(t *testing.T, conn *pgx.Conn) (restore func()) {
	rename := func(from, to string) {
		_, err := conn.Exec(t.Context(), "ALTER FUNCTION payments."+from+" RENAME TO "+to)
		require.NoError(t, err)
	}
	rename("apply_event", "apply_event_off")
	return func() { rename("apply_event_off", "apply_event") }
}
