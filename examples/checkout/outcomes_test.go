//go:build slow

package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestTwoBuyersPayForTheLastItem(t *testing.T) {
	t.Parallel()
	for language, texts := range map[string][2]string{
		"en": {"on its way", "Sold out, refunded"},
		"zh": {"已发货", "已售罄，已退款"},
	} {
		t.Run(language, func(t *testing.T) {
			s := open(t)
			pgtest.RunScript(t, s.db, "UPDATE shop.products SET stock = 1")
			first, second := s.buyer(language), s.buyer(language)
			first.fitsScreens("new." + language)
			first.pays("wechat", 1)
			second.pays("alipay", 1)
			firstCode, secondCode := first.code(), second.code()

			s.press(firstCode, "pay")
			first.reads(texts[0])
			first.fitsScreens("shipped." + language)

			s.press(secondCode, "pay")
			second.sees("refunding")
			second.fitsScreens("refunding." + language)
			_, err := s.reconcile.Once(t.Context())
			require.NoError(t, err)
			second.reads(texts[1]) // without a reload
			second.fitsScreens("refunded." + language)
			require.Equal(t, []string{"wechat charge", "alipay charge", "alipay refund"}, s.charged())
			require.Equal(t, 1, s.countShipments())

			second.do(chromedp.Click(chromedp.CSS(".again button")))
			second.sees("unavailable")
			second.fitsScreens("unavailable." + language)
		})
	}
}

// Each order changes while its buyer is away, because the open page would ship a paid order at once.
func TestOrdersThatDoNotShip(t *testing.T) {
	t.Parallel()
	for _, language := range []string{"en", "zh"} {
		s := open(t)
		b := s.buyer(language)
		b.pays("wechat", 1)
		b.code()
		b.do(chromedp.Reload())
		require.NotEmpty(t, b.readDuplicates())
		b.fitsScreens("duplicates." + language)
		id := s.readLatestOrder()
		require.Less(t, s.staff.Post(t.Context(), "/v1/orders/"+id+"/cancel", "", "").Status, http.StatusMultipleChoices)
		s.weekLater()
		b.sees("closed")
		b.fitsScreens("closed." + language)

		b.do(chromedp.Click(chromedp.CSS(".again button")))
		b.sees("new")
		b.pays("card", 1)
		b.sees("card")
		b.do(chromedp.Navigate("about:blank"))
		id = s.readLatestOrder()
		act := func(action, result string) {
			require.NoError(t, s.simulator.Act("stripe", id, action))
			require.Eventually(t, func() bool {
				return strings.Contains(s.staff.Get(t.Context(), "/v1/orders/"+id).Body, result)
			}, patience, tick, action)
		}
		act("pay", `"deliverable":true`)
		act("dispute", `"deliverable":false`)
		b.do(chromedp.Navigate(s.shop))
		b.sees("held")
		b.fitsScreens("held." + language)

		require.Equal(t, http.StatusOK, s.staff.Post(t.Context(), "/v1/orders/"+id+"/refuse", "", "").Status)
		require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "pending"}))
		require.NoError(t, s.simulator.Act("stripe", id, "dispute_won"))
		require.Eventually(t, func() bool {
			_, err := s.reconcile.Once(t.Context())
			return err == nil && strings.Contains(s.staff.Get(t.Context(), "/v1/refunds").Body, `"pending"`)
		}, patience, tick)
		b.sees("returning")
		b.fitsScreens("returning." + language)
		act("refund_succeeds", `"status":"refunded"`)
		b.sees("returned") // without a reload
		b.fitsScreens("returned." + language)
		require.Zero(t, s.countShipments())
	}
}

func TestPageFollowsABankDebitAndAStaffDecision(t *testing.T) {
	t.Parallel()
	s := open(t)
	b := s.buyer("zh")
	b.pays("card", 1)
	b.sees("card")
	id := s.readLatestOrder()
	require.NoError(t, s.simulator.Act("stripe", id, "debit"))
	b.sees("confirming")
	b.fitsScreens("confirming.zh")

	require.Equal(t, http.StatusOK, s.staff.Post(t.Context(), "/v1/orders/"+id+"/refuse", "", "").Status)
	require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "pending"}))
	require.NoError(t, s.simulator.Act("stripe", id, "debit_succeeds"))
	b.sees("returning")
	require.Eventually(t, func() bool {
		_, err := s.reconcile.Once(t.Context())
		return err == nil && strings.Contains(s.staff.Get(t.Context(), "/v1/refunds").Body, `"pending"`)
	}, patience, tick)
	require.NoError(t, s.simulator.Act("stripe", id, "refund_fails"))
	b.sees("held")
	pgtest.RunScript(t, s.db, "SELECT payments.operator_resolve_case(case_id, 'Ann', 'repaid')"+
		" FROM payments.cases WHERE resolved_at IS NULL")
	b.sees("resolved")
	b.fitsScreens("resolved.zh")
	require.Zero(t, s.countShipments())
}

func (s *street) readLatestOrder() (id string) {
	const latest = "SELECT id FROM shop.orders ORDER BY charged_at DESC LIMIT 1"
	require.NoError(s.t, s.db.QueryRow(s.t.Context(), latest).Scan(&id))
	return id
}

func TestNoOrderIsPlacedWithoutStock(t *testing.T) {
	t.Parallel()
	s := open(t)
	v := s.visitor()
	pgtest.RunScript(t, s.db, "UPDATE shop.products SET stock = 0")
	status, body := v.send(http.MethodPost, s.shop+"/pay", key("k"), "way=alipay")
	require.Equal(t, http.StatusOK, status)
	require.JSONEq(t, `{"state":"unavailable"}`, body)
	require.Empty(t, s.simulator.Requests())
}
