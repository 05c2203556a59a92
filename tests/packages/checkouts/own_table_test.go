//go:build slow

package checkouts

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// serveTill serves one of the page's applications, with a route in place of its scheduler.
const serveTill = `
import importlib, os, sys, uvicorn
import shop

shop.POLL_SECONDS = 0.05
def set_wait(seconds: float):
    shop.WAIT_SECONDS = seconds

till = importlib.import_module(sys.argv[1])
till.app.post("/wait")(set_wait)
if sys.argv[1] == "after":
    till.app.post("/reconcile")(till.finish_payments)
uvicorn.run(till.app, host="127.0.0.1", port=int(os.environ["PORT"]), log_level="warning")
`

// till runs the applications of docs/own-table-payment-codes.md, on one database and one simulated Alipay.
type till struct {
	database

	page   string
	alipay *pspsim.Simulator
	env    []string
	// key is the Idempotency-Key header of every payment.
	key string
}

func newTill(t *testing.T) till {
	page := readFile(t, "docs/own-table-payment-codes.md")
	alipay, simulator := psptest.Simulate(t, pspsim.Options{Quiet: true, Buyer: pspsim.BuyerWaits})
	tables := joinBlocks(t, page, "till", "sql")
	return till{newDatabase(t, tables), page, alipay, listAlipaySettings(t, simulator.URL), "key-1"}
}

func listAlipaySettings(t *testing.T, simulatorURL string) []string {
	keys := psptest.Keys(t)
	return []string{
		"ALIPAY_APP_ID=" + keys.AlipayAppID, "ALIPAY_GATEWAY_URL=" + simulatorURL + "/alipay/gateway.do",
		"ALIPAY_PRIVATE_KEY=" + keys.AlipayMerchantPrivateKey, "ALIPAY_PUBLIC_KEY=" + keys.AlipayPublicKey,
	}
}

func (s till) start(t *testing.T, module, bridge string) *process.Server {
	files := map[string]string{
		"main.py": serveTill, "before.py": readFile(t, testdata+"before.py"),
		"bridge.py": joinBlocks(t, s.page, "file "+bridge, "python"),
	}
	for _, name := range []string{"shop.py", "after.py"} {
		files[name] = joinBlocks(t, s.page, "file "+name, "python")
	}
	python := findPython(t, "examples/fastapi-shop/dev/install-needs.sh")
	server := s.startServer(t, append(python, writeFiles(t, files)+"/main.py", module), s.env...)
	setWait(t, server, 100*time.Millisecond)
	return server
}

// setWait changes how long the till waits for a buyer.
func setWait(t *testing.T, at *process.Server, wait time.Duration) {
	got := postUntilRun(t, apiclient.Client{URL: at.URL()}, fmt.Sprint("/wait?seconds=", wait.Seconds()), "", "")
	require.Equal(t, http.StatusOK, got.Status, got)
}

func (s till) pay(t *testing.T, to *process.Server, buyer, code string) apiclient.Response {
	header := http.Header{"Content-Type": {"application/json"}, "X-User": {buyer}}
	body := fmt.Sprintf(`{"auth_code":%q}`, code)
	return postUntilRun(t, apiclient.Client{URL: to.URL(), Header: header}, "/pay", s.key, body)
}

func (s till) reconcileDay(t *testing.T, at *process.Server) {
	for _, interval := range []string{"1 minute", "2 hours", "24 hours"} {
		s.ageKeys(t, interval)
		got := postUntilRun(t, apiclient.Client{URL: at.URL()}, "/reconcile", "", "")
		require.Equal(t, http.StatusOK, got.Status, got)
	}
	require.Empty(t, s.list(t, "SELECT key FROM guard.idempotency_keys WHERE note IS NOT NULL"))
}

func TestRetriesCrossTheSwitchFromAnOwnTable(t *testing.T) {
	t.Parallel()
	s := newTill(t)
	before, after := s.start(t, "before", "bridge.py"), s.start(t, "after", "bridge.py")
	// A fault is armed for the first attempt. If retry is nil, the buyer never retries.
	buy := func(t *testing.T, first, retry, reconciler *process.Server, fault string) {
		buyer, earlier := rand.Text(), len(s.alipay.Ledger())
		code := fmt.Sprintf("%s%016d", pspsim.AlipayCodeNoPassword, earlier)
		if fault != "" {
			require.NoError(t, s.alipay.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: fault}))
		}
		got := s.pay(t, first, buyer, code)
		require.Equal(t, map[string]int{"": 201, "drop_after": 500, "error_before": 503}[fault], got.Status, got)
		if retry != nil {
			s.ageKeys(t, "1 minute")
			if first == before {
				s.exec(t, "UPDATE idempotency_keys SET locked_at = locked_at - interval '61 seconds'")
			}
			got = s.pay(t, retry, buyer, code)
			require.Equal(t, http.StatusCreated, got.Status, got)
		}
		s.reconcileDay(t, reconciler)
		charges := s.alipay.Ledger()[earlier:]
		require.Len(t, charges, 1)
		number := charges[0].OutTradeNo
		require.Equal(t, []string{number}, s.list(t, "SELECT out_trade_no FROM orders WHERE buyer = $1", buyer))
		require.JSONEq(t, fmt.Sprintf(`{"order":%q,"is_paid":true}`, number), s.pay(t, reconciler, buyer, code).Body)
	}
	for _, s.key = range []string{`"key\"1"`, "key-1"} {
		for _, fault := range []string{"", "drop_after", "error_before"} {
			t.Run(s.key+", old, then new: "+fault, func(t *testing.T) { buy(t, before, after, after, fault) })
			t.Run(s.key+", new, then old: "+fault, func(t *testing.T) { buy(t, after, before, after, fault) })
		}
	}
	t.Run("no retry", func(t *testing.T) { buy(t, after, nil, after, "drop_after") })

	declined, calls := s.pay(t, before, "poor", "invalid"), s.alipay.Requests()
	require.Equal(t, http.StatusPaymentRequired, declined.Status, declined)
	require.JSONEq(t, declined.Body, s.pay(t, after, "poor", "invalid").Body)
	require.Equal(t, calls, s.alipay.Requests(), "the old response needs no call")
	s.reconcileDay(t, after)

	require.NoError(t, s.alipay.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "drop_after"}))
	require.Equal(t, http.StatusInternalServerError, s.pay(t, before, "silent", "291234567890123456").Status)
	require.Equal(t, []string{"silent"}, s.list(t, joinBlocks(t, s.page, "unfinished", "sql")), "left by old code")

	t.Run("passwords", func(t *testing.T) { s.checkPasswords(t, after) })

	before.Kill()
	after.Kill()
	s.exec(t, "DROP TABLE idempotency_keys")
	final := s.start(t, "after", "final/bridge.py")
	t.Run("without the table", func(t *testing.T) { buy(t, final, final, final, "drop_after") })
}

// checkPasswords uses payment codes for which Alipay asks the buyer for a password.
func (s till) checkPasswords(t *testing.T, at *process.Server) {
	const code = "281234567890123456"
	findTrade := func() pspsim.Trade { return s.alipay.Trades()[len(s.alipay.Trades())-1] }
	requireUnpaid := func(buyer string, entries int) {
		t.Helper()
		require.Equal(t, http.StatusPaymentRequired, s.pay(t, at, buyer, code).Status, buyer)
		require.False(t, findTrade().Payable, buyer)
		require.Len(t, findTrade().Entries, entries, buyer)
		s.reconcileDay(t, at)
		require.Empty(t, s.list(t, "SELECT out_trade_no FROM orders WHERE buyer = $1", buyer))
	}
	arm := func(op, fault, code string) {
		require.NoError(t, s.alipay.Arm(pspsim.Fault{Provider: "alipay", Op: op, Fault: fault, Code: code}))
	}

	setWait(t, at, time.Hour) // so only a result can end these requests
	queries, responses := s.alipay.Requests()["alipay/query"], make(chan apiclient.Response, 1)
	go func() { responses <- s.pay(t, at, "slow", code) }()
	require.Eventually(t, func() bool { return s.alipay.Requests()["alipay/query"] > queries+2 },
		time.Minute, 10*time.Millisecond)
	require.NoError(t, s.alipay.Act("alipay", findTrade().TradeNo, "pay"))
	require.Equal(t, http.StatusCreated, (<-responses).Status, "the first request gets the result")
	require.Len(t, findTrade().Entries, 1)
	require.Len(t, s.list(t, "SELECT out_trade_no FROM orders WHERE buyer = 'slow'"), 1)
	arm("charge", "decline", "ACQ.BUYER_BANKCARD_BALANCE_NOT_ENOUGH")
	require.Equal(t, http.StatusPaymentRequired, s.pay(t, at, "empty card", code).Status)

	setWait(t, at, 100*time.Millisecond)
	requireUnpaid("absent", 0)

	arm("charge", "drop_after", "")
	require.Equal(t, http.StatusInternalServerError, s.pay(t, at, "never retries", code).Status)
	require.True(t, findTrade().Payable)
	s.reconcileDay(t, at)
	requireUnpaid("never retries", 0)

	arm("close", "error_before", "")
	require.Equal(t, http.StatusServiceUnavailable, s.pay(t, at, "failed cancel", code).Status)
	s.ageKeys(t, "1 minute")
	requireUnpaid("failed cancel", 0)

	s.alipay.SetBuyer(pspsim.BuyerLate)
	defer s.alipay.SetBuyer(pspsim.BuyerWaits)
	requireUnpaid("pays as the trade is canceled", 2)
	require.Equal(t, "refund", findTrade().Entries[1].Kind)
}
