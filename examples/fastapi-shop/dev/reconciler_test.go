//go:build slow

package main

import (
	"strings"
	"testing"
)

// reconcile lets an interval pass for the order's key, and then runs reconciler.py.
func (s *shop) reconcile(t *testing.T, order, interval string) {
	t.Helper()
	var shifts []string
	for column := range strings.FieldsSeq("locked_at lease_until created_at completed_at expires_at deadline due_at") {
		shifts = append(shifts, column+" = "+column+" - $2::text::interval")
	}
	_, err := s.db.Exec(t.Context(), `WITH ended AS (DELETE FROM guard.renewals WHERE key = $1)
		UPDATE guard.idempotency_keys SET `+strings.Join(shifts, ", ")+" WHERE key = $1", order, interval)
	check(t, err)
	counts := s.runPython(t, s.simulator, "reconciler.py")
	expect(t, "no failure in "+counts, strings.Contains(counts, "failed=0"), true)
}

func (s *shop) testUnpaid(t *testing.T) {
	order := s.createOrder(t, "alipay")
	s.failCharge(t, "error_before")
	s.pay(t, order).expect(t, 504)
	s.reconcile(t, order, "1 minute") // The call could still arrive.
	s.pay(t, order).expect(t, 409)
	s.reconcile(t, order, "2 hours")
	s.pay(t, order).expect(t, 402)
	s.expectOrder(t, order, 0, 0)
	s.postAs(t, "ada", "/orders/"+order+"/alipay", "after the verdict", paymentCode).expect(t, 200)
	s.expectOrder(t, order, 1, 1)
}

func (s *shop) testNewKey(t *testing.T) {
	s.interceptWebhooks(t)
	order := s.createOrder(t, "alipay")
	s.control(t, "/faults", `{"provider":"alipay","op":"query","fault":"error_before"}`)
	s.pay(t, order).expect(t, 504)
	s.expectOrder(t, order, 1, 0)
	s.postAs(t, "ada", "/orders/"+order+"/alipay", "impatient", `{"auth_code":"290000000000000002"}`).expect(t, 200)
	s.reconcile(t, order, "1 minute")
	s.pay(t, order).expect(t, 200)
	s.expectOrder(t, order, 1, 1)
}

func (s *shop) testQRCodePaidLater(t *testing.T) {
	stopIntercepting := s.interceptWebhooks(t)
	order, abandoned := s.createOrder(t, "wechat"), s.createOrder(t, "wechat")
	for _, id := range []string{order, abandoned} {
		s.postAs(t, "ada", "/orders/"+id+"/wechat", "", "").expect(t, 200)
	}
	_, err := s.db.Exec(t.Context(), "UPDATE orders SET pending_until = now() WHERE id = $1", abandoned)
	check(t, err)
	s.reconcile(t, order, "0")
	s.expectOrder(t, order, 0, 0)
	s.control(t, "/buyer", `{"provider":"wechat","out_trade_no":%q,"action":"pay"}`, order)
	s.takeWebhook(t, "TRANSACTION.SUCCESS")
	s.expectOrder(t, order, 1, 0)
	s.reconcile(t, order, "0")
	s.expectOrder(t, order, 1, 1)
	stopIntercepting()
	s.notify(t, "wechat", order, "paid", 1, 204, "")
	s.expectOrder(t, order, 1, 1)
	const pending = "SELECT count(pending_until) FROM orders WHERE id IN ($1, $2)"
	expect(t, "pending orders", s.count(t, pending, order, abandoned), 0)
}
