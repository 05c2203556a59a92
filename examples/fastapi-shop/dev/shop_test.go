//go:build slow

package main

import (
	"context"
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
)

const wechatRejection = `{"code":"FAIL","message":"rejected"}`

// The scenarios run in order, because the simulator's faults and counters are shared.
func TestFastAPIShop(t *testing.T) {
	s := startShop(t)
	t.Run("README", s.testReadme)
	t.Run("parallel requests", s.testParallelRequests)
	t.Run("refused requests", s.testRefusedRequests)
	t.Run("nothing moved", s.testNothingMoved)
	t.Run("decline", s.testDecline)
	t.Run("lost response", s.testLostResponse)
	t.Run("timeout", s.testTimeout)
	t.Run("unknown and never charged", s.testUnpaid)
	t.Run("unknown and paid again under a new key", s.testNewKey)
	t.Run("QR code paid later", s.testQRCodePaidLater)
	t.Run("webhook beside the handler", s.testWebhookBesideHandler)
	t.Run("Alipay webhooks", s.testAlipayWebhooks)
	t.Run("WeChat Pay webhooks", s.testWeChatWebhooks)
	t.Run("payments that match no order", s.testMismatchedPayments)
	t.Run("kill -9", s.testKill)
	expect(t, "stock plus orders", s.count(t, "SELECT stock + (SELECT count(*) FROM orders) FROM products WHERE sku = 'tea'"), 100)
}

func (s *shop) testReadme(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	check(t, err)
	var script strings.Builder
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(readme, -1) {
		script.Write(block[1])
	}
	commands := strings.NewReplacer("http://127.0.0.1:8001", s.url, "http://127.0.0.1:9091", s.simulator).Replace(script.String())
	output, err := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", commands).CombinedOutput()
	check(t, err)
	for text, want := range map[string]int{`"paid":true`: 2, `"kind":"charge"`: 1, "Thank you": 1, `"code_url":"` + s.simulator: 1} {
		expect(t, fmt.Sprintf("count of %s in\n%s", text, output), strings.Count(string(output), text), want)
	}
}

func (s *shop) testParallelRequests(t *testing.T) {
	sendDuplicates := func(status int, request func() response) response {
		responses := sendInParallel(25, request)
		final := retry(t, request).expect(t, status)
		for _, r := range responses {
			if r.status != 409 && r.status != 503 {
				expect(t, "a duplicate's response", r.body, final.body)
			}
		}
		return final
	}
	before := s.count(t, "SELECT count(*) FROM orders")
	created := sendDuplicates(201, func() response { return s.postAs(t, "ada", "/orders", "parallel", `{"sku":"tea","provider":"alipay"}`) })
	expect(t, "orders", s.count(t, "SELECT count(*) FROM orders"), before+1)
	order := decode[struct{ ID string }](t, created).ID
	sendDuplicates(200, func() response { return s.pay(t, order) })
	s.postAs(t, "ada", "/orders/"+order+"/alipay", "another key", paymentCode).expect(t, 200)
	s.expectOrder(t, order, 1, 1)
}

func (s *shop) testRefusedRequests(t *testing.T) {
	_, err := s.db.Exec(t.Context(), `INSERT INTO customers (email, token) VALUES ('bob@example.com', 'bob');
		INSERT INTO products (sku, price, stock) VALUES ('cup', 500, 0)`)
	check(t, err)
	alipay, wechat := s.createOrder(t, "alipay"), s.createOrder(t, "wechat")
	s.postAs(t, "nobody", "/orders/"+alipay+"/alipay", "a", paymentCode).expect(t, 401)
	s.postAs(t, "bob", "/orders/"+alipay+"/alipay", "a", paymentCode).expect(t, 404)
	s.postAs(t, "ada", "/orders/"+alipay+"/wechat", "", "").expect(t, 400)
	s.pay(t, wechat).expect(t, 400)
	s.postAs(t, "ada", "/orders", "sold out", `{"sku":"cup","provider":"alipay"}`).expect(t, 400)
	s.expectOrder(t, alipay, 0, 0)
	s.expectOrder(t, wechat, 0, 0)
}

func (s *shop) testNothingMoved(t *testing.T) {
	order := s.createOrder(t, "alipay")
	s.failCharge(t, "rate_limit")
	s.pay(t, order).expect(t, 503)
	s.expectOrder(t, order, 0, 0)
	// A retry with a different body succeeds, which shows that the key was released.
	s.postAs(t, "ada", "/orders/"+order+"/alipay", order, `{"auth_code":"290000000000000002"}`).expect(t, 200)
	s.expectOrder(t, order, 1, 1)

	outcome := s.runProviders(t, "http://"+freeport.Closed(), `print(charge_alipay("a", 1, "tea", "29"))`)
	expect(t, "outcome of a refused connection", outcome, "not_charged")
}

func (s *shop) testDecline(t *testing.T) {
	order := s.createOrder(t, "alipay")
	s.failCharge(t, "decline")
	first := s.pay(t, order).expect(t, 402)
	calls := s.countCalls(t, "alipay/charge")
	expect(t, "replay", s.pay(t, order).expect(t, 402).body, first.body)
	expect(t, "charge calls", s.countCalls(t, "alipay/charge"), calls)
	s.expectOrder(t, order, 0, 0)
	s.postAs(t, "ada", "/orders/"+order+"/alipay", "after the decline", paymentCode).expect(t, 200)
	s.expectOrder(t, order, 1, 1)

	order = s.createOrder(t, "alipay")
	s.failCharge(t, "rolled_back")
	s.pay(t, order).expect(t, 402)
	s.expectOrder(t, order, 0, 0)
}

func (s *shop) testLostResponse(t *testing.T) {
	s.interceptWebhooks(t)
	for _, fault := range []string{"drop_after", "error_after"} {
		order := s.createOrder(t, "alipay")
		s.failCharge(t, fault)
		s.pay(t, order).expect(t, 200)
		s.expectOrder(t, order, 1, 1)
	}
}

func (s *shop) testTimeout(t *testing.T) {
	s.interceptWebhooks(t)
	order, calls := s.createOrder(t, "alipay"), s.countCalls(t, "alipay/charge")
	s.control(t, "/faults", `{"provider":"alipay","op":"charge","fault":"delay","delay_ms":%d}`, (timeoutSeconds+1)*1000)
	s.control(t, "/faults", `{"provider":"alipay","op":"query","fault":"error_before"}`)
	s.pay(t, order).expect(t, 504)
	waitFor(t, "the late charge", func() bool { return len(s.listCharges(t, order)) > 0 })
	s.expectOrder(t, order, 1, 0)
	s.postAs(t, "ada", "/orders/"+order+"/alipay", order, `{"auth_code":"290000000000000002"}`).expect(t, 422)
	s.pay(t, order).expect(t, 409)
	s.reconcile(t, order, "1 minute")
	s.pay(t, order).expect(t, 200)
	expect(t, "charge calls", s.countCalls(t, "alipay/charge"), calls+1)
	s.expectOrder(t, order, 1, 1)
}

// lockOrder blocks the shop just before it marks the order as paid, until the returned function is called.
func (s *shop) lockOrder(t *testing.T, order string) func() {
	tx, err := s.db.Begin(t.Context())
	check(t, err)
	unlock := func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }
	t.Cleanup(unlock)
	_, err = tx.Exec(t.Context(), "SELECT FROM orders WHERE id = $1 FOR UPDATE", order)
	check(t, err)
	return unlock
}

func (s *shop) waitForBlocked(t *testing.T, sessions int) {
	waitFor(t, "the shop to reach the order's lock", func() bool {
		return s.count(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE '%orders%'") >= sessions
	})
}

func (s *shop) testWebhookBesideHandler(t *testing.T) {
	order := s.createOrder(t, "alipay")
	unlock := s.lockOrder(t, order)
	paid := make(chan response, 1)
	go func() { paid <- s.pay(t, order) }()
	s.waitForBlocked(t, 2)
	unlock()
	(<-paid).expect(t, 200)
	s.notify(t, "alipay", order, "paid", 1, 200, "success")
	s.expectOrder(t, order, 1, 1)
}

func (s *shop) testKill(t *testing.T) {
	s.interceptWebhooks(t)
	order, calls := s.createOrder(t, "alipay"), s.countCalls(t, "alipay/charge")
	unlock := s.lockOrder(t, order)
	paid := make(chan response, 1)
	go func() { paid <- s.pay(t, order) }()
	s.waitForBlocked(t, 1)
	pid, err := strconv.Atoi(s.findInLog(`Started server process \[(\d+)\]`))
	check(t, err)
	check(t, syscall.Kill(pid, syscall.SIGKILL))
	(<-paid).expect(t, 0)
	unlock()
	s.expectOrder(t, order, 1, 0)

	waitFor(t, "the dead shop's transaction to end", func() bool {
		return s.count(t, "SELECT count(*) FROM (SELECT FROM guard.idempotency_keys WHERE key = $1 FOR UPDATE) k", order) == 1
	})
	s.reconcile(t, order, "1 minute") // The buyer has not retried, and no webhook has arrived.
	s.expectOrder(t, order, 1, 1)
	retry(t, func() response { return s.pay(t, order) }).expect(t, 200)
	expect(t, "charge calls", s.countCalls(t, "alipay/charge"), calls+1)
	s.expectOrder(t, order, 1, 1)
}

// expectDuplicatesIgnored sends 25 copies of a payment's webhook in parallel, and checks that
// the order is fulfilled once.
func (s *shop) expectDuplicatesIgnored(t *testing.T, provider, order string, status int, body string) {
	t.Helper()
	s.expectOrder(t, order, 1, 0)
	s.notify(t, provider, order, "paid", 25, status, body)
	s.expectOrder(t, order, 1, 1)

	// Reset the order to unpaid, so that its status cannot stop the next webhook. Only payonce.once_sync can then
	// recognize that webhook as a duplicate.
	_, err := s.db.Exec(t.Context(), "UPDATE orders SET paid = false WHERE id = $1", order)
	check(t, err)
	s.notify(t, provider, order, "paid", 1, status, body)
	expect(t, "mails", s.count(t, "SELECT count(*) FROM mails WHERE order_id = $1", order), 1)
}

// signAsAlipay signs a form with the simulator's key.
func (s *shop) signAsAlipay(t *testing.T, form url.Values) string {
	content, err := os.ReadFile(filepath.Join(s.dir, "keys", "alipay-platform.pem"))
	check(t, err)
	block, _ := pem.Decode(content)
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	check(t, err)
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(form)) {
		if name != "sign" && name != "sign_type" {
			pairs = append(pairs, name+"="+form.Get(name))
		}
	}
	digest := sha256.Sum256([]byte(strings.Join(pairs, "&")))
	signature, err := rsa.SignPKCS1v15(nil, key.(*rsa.PrivateKey), crypto.SHA256, digest[:])
	check(t, err)
	return base64.StdEncoding.EncodeToString(signature)
}

func (s *shop) testAlipayWebhooks(t *testing.T) {
	order := s.createOrder(t, "alipay")
	// With this payment code, Alipay waits for the buyer's password, so the result is not known yet.
	s.postAs(t, "ada", "/orders/"+order+"/alipay", order, `{"auth_code":"280000000000000001"}`).expect(t, 504)
	s.notify(t, "alipay", order, "waiting", 1, 200, "success")
	s.expectOrder(t, order, 0, 0)
	stopIntercepting := s.interceptWebhooks(t)
	s.control(t, "/buyer", `{"provider":"alipay","out_trade_no":%q,"action":"pay"}`, order)
	genuine := s.takeWebhook(t, order)
	stopIntercepting()

	form, err := url.ParseQuery(genuine.body)
	check(t, err)
	expect(t, "the test's signature", s.signAsAlipay(t, form), form.Get("sign"))
	change := func(name, value string) url.Values {
		changed := maps.Clone(form)
		changed.Set(name, value)
		return changed
	}
	otherApp := change("app_id", "2021000000009999")
	otherApp.Set("sign", s.signAsAlipay(t, otherApp))
	for _, forged := range []string{
		"", "\xff", otherApp.Encode(), change("notify_id", "1").Encode(),
		change("sign", "").Encode(), change("sign", "x").Encode(), change("sign_type", "RSA").Encode(),
	} {
		expect(t, "response", send(t, http.MethodPost, s.url+"/webhooks/alipay", genuine.header, forged).expect(t, 400).body, "failure")
	}
	s.expectDuplicatesIgnored(t, "alipay", order, 200, "success")
}

func (s *shop) testWeChatWebhooks(t *testing.T) {
	order := s.createOrder(t, "wechat")
	s.control(t, "/faults", `{"provider":"wechat","op":"charge","fault":"drop_after"}`)
	s.postAs(t, "ada", "/orders/"+order+"/wechat", "", "").expect(t, 502)
	s.postAs(t, "ada", "/orders/"+order+"/wechat", "", "").expect(t, 200)
	stopIntercepting := s.interceptWebhooks(t)
	s.control(t, "/buyer", `{"provider":"wechat","out_trade_no":%q,"action":"pay"}`, order)
	genuine := s.takeWebhook(t, "TRANSACTION.SUCCESS")
	stopIntercepting()

	forgeries := []webhook{{http.Header{}, genuine.body}, {genuine.header, ""}, {genuine.header, genuine.body + " "}}
	for _, name := range []string{"Wechatpay-Signature", "Wechatpay-Timestamp", "Wechatpay-Serial"} {
		header := genuine.header.Clone()
		header.Set(name, "1234")
		forgeries = append(forgeries, webhook{header, genuine.body})
	}
	for _, forged := range forgeries {
		expect(t, "response", send(t, http.MethodPost, s.url+"/webhooks/wechat", forged.header, forged.body).expect(t, 400).body, wechatRejection)
	}
	expect(t, "certificate downloads", s.countCalls(t, "wechat/certificates"), 0)
	s.expectDuplicatesIgnored(t, "wechat", order, 204, "")

	order = s.createOrder(t, "wechat")
	s.runProviders(t, s.simulator, fmt.Sprintf(`wechat.pay("tea", %q, {"total": %d}, appid=%q)`, order, price, pspsim.WeChatMiniProgram))
	s.notify(t, "wechat", order, "paid", 1, 400, wechatRejection)
	s.expectOrder(t, order, 0, 0)
}

func (s *shop) testMismatchedPayments(t *testing.T) {
	for provider, rejection := range map[string]string{"alipay": "failure", "wechat": wechatRejection} {
		other := map[string]string{"alipay": "wechat", "wechat": "alipay"}[provider]
		for order, amount := range map[string]int{s.createOrder(t, provider): price - 1, s.createOrder(t, other): price, "unknown-" + provider: price} {
			s.control(t, "/payments", `{"provider":%q,"out_trade_no":%q,"amount":%d,"currency":"CNY"}`, provider, order, amount)
			s.notify(t, provider, order, "paid", 1, 400, rejection)
			s.expectOrder(t, order, 1, 0)
		}
	}
}
