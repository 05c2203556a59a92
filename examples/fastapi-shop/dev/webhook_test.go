//go:build slow

package main

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/payonce/payonce/internal/pspsim"
)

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
	o := s.openOrder(t, "alipay")
	o.act(t, "scan")
	o.deliver(t, o.requestWebhook(t, "waiting"), true)
	o.expect(t, "pending", 0)
	genuine := o.pay(t)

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
		o.deliver(t, webhook{genuine.header, forged}, false)
	}
	o.expect(t, "pending", 1)
	o.deliver(t, genuine, true)
	o.expect(t, "paid", 1)

	// Alipay reports the payment again when its refund period ends. By then, the guard has purged every key.
	s.exec(t, "UPDATE orders SET expires_at = expires_at - interval '400 days' WHERE id = $1", o.id)
	s.exec(t, "DELETE FROM guard.idempotency_keys")
	o.deliver(t, o.requestWebhook(t, "finished"), true)
	o.expect(t, "paid", 1)
}

func (s *shop) testWeChatWebhooks(t *testing.T) {
	o := s.openOrder(t, "wechat")
	genuine := o.pay(t)
	forgeries := []webhook{{http.Header{}, genuine.body}, {genuine.header, ""}, {genuine.header, genuine.body + " "}}
	for _, name := range []string{"Wechatpay-Signature", "Wechatpay-Timestamp", "Wechatpay-Serial"} {
		header := genuine.header.Clone()
		header.Set(name, "1234")
		forgeries = append(forgeries, webhook{header, genuine.body})
	}
	for _, forged := range forgeries {
		o.deliver(t, forged, false)
	}
	expect(t, "certificate downloads", s.countCalls(t, "wechat/certificates"), 0)
	o.expect(t, "pending", 1)
	o.deliver(t, genuine, true)
	o.expect(t, "paid", 1)

	o = s.createOrder(t, "wechat")
	const orderInOtherApp = `providers.wechat.pay("tea", %q, {"total": %d}, appid=%q)[0]`
	expect(t, "status", s.evaluate(t, orderInOtherApp, o.id, price, pspsim.WeChatMiniProgram)(), "200")
	o.deliver(t, o.pay(t), false)
	s.sweep(t, 0)
	o.expect(t, "flagged", 1)
}

// A webhook is acknowledged only once the query has confirmed its payment.
func (s *shop) testUnconfirmedWebhook(t *testing.T, provider string) {
	o := s.openOrder(t, provider)
	paid := o.pay(t)
	s.injectFault(t, provider, "query", "stale")
	o.deliver(t, paid, false)
	s.injectFault(t, provider, "query", "error_before")
	o.post(t, paid).expect(t, 502)
	o.expect(t, "pending", 1)
	o.deliver(t, paid, true)
	o.expect(t, "paid", 1)
}

func (s *shop) testMismatchedPayments(t *testing.T, provider string) {
	o := s.createOrder(t, provider)
	o.deliver(t, o.payElsewhere(t, price-1), true)
	o.expect(t, "flagged", 1)

	o = s.createOrder(t, map[string]string{"alipay": "wechat", "wechat": "alipay"}[provider])
	for _, id := range []string{o.id, "unknown-" + provider} {
		stray := order{s, provider, id}
		stray.deliver(t, stray.payElsewhere(t, price), false)
		expect(t, "order in the log", s.findInLog("needs review: .*("+id+")"), id)
	}
	o.expect(t, "pending", 1)
}
