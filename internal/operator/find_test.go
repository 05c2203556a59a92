package operator_test

import (
	"bytes"
	"encoding/csv"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const (
	trade  = "2026122022001400010500000001"
	intent = "pi_3MtwBwLkdIwHu7ix28a3tqPa"
)

// paidAndBack pays an order and refunds a part of it, starts a charge for a second order that stays pending, and
// applies a webhook for an unknown order.
const paidAndBack = `
SELECT payments.start_charge('shop', 'Key-1', 'POST /v1/charges', sha256('x'), 'Order-1', 'ch_01a2939da68b7905b38e47c4c18737a7',
			'alipay', 1234, 'CNY', 'px-Order-1', 'stem', true);
SELECT payments.finish_attempt('shop', 'Key-1', (SELECT fence FROM guard.inspect('shop', 'Key-1')), 'Order-1', 'ch_01a2939da68b7905b38e47c4c18737a7',
			'{"result": "succeeded", "amount": 1234, "currency": "CNY", "trade_no": "` + trade + `"}',
			'succeeded', 201, '{}', '{"charge_id":"ch_01a2939da68b7905b38e47c4c18737a7","order_id":"Order-1"}');
SELECT payments.start_refund('shop', 'back-1', 'POST /v1/refunds', sha256('x'), 'Order-1', 'refund-77', 'rf_1', 34);
SELECT payments.finish_attempt('shop', 'back-1', (SELECT fence FROM guard.inspect('shop', 'back-1')), 'Order-1', 'refund-77',
			jsonb_build_object('result', 'succeeded', 'refund_trade_no', 'R20261220'), 'succeeded', 201, '{}', '{"refund_id":"refund-77","order_id":"Order-1"}');
SELECT payments.start_charge('shop', 'key-2', 'POST /v1/charges', sha256('x'), '=order 2', 'ch_01a2939da68b7905b38e47c4c1873800',
			'stripe', 50, 'USD', 'px-2', 'stem', true);
SELECT payments.finish_attempt('shop', 'key-2', (SELECT fence FROM guard.inspect('shop', 'key-2')), '=order 2', 'ch_01a2939da68b7905b38e47c4c1873800',
			jsonb_build_object('result', 'pending', 'trade_no', '` + intent + `'), 'pending', 201, '{}', '{"order_id":"=order 2"}');
SELECT payments.apply_webhook('webhook:1', 'paid',
			jsonb_build_object('provider', 'wechat', 'number', 'nobodys', 'order_id', 'nobodys', 'trade_no', '4200002026122012345', 'amount', 1050, 'currency', 'CNY'))`

func TestFind(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	pgtest.RunScript(t, db.Conn(t), paidAndBack)
	desk := deskOf(t, db)
	const charge, second = "charge ch_01a2939da68b7905b38e47c4c18737a7", "charge ch_01a2939da68b7905b38e47c4c1873800"
	for text, want := range map[string][]string{
		"Order-1":                             {"order Order-1"},
		" order-1\u3000":                      {"order Order-1"},
		"ORDER-1":                             {"order Order-1"},
		"px-Order-1":                          {charge},
		"CH_01A2939DA68B7905B38E47C4C18737A7": {charge},
		trade:                                 {charge},
		"2026 1220 2200 1400 0105 0000 0001":  {charge},
		"２０２６１２２０２２００１４０００１０５０００００００１":                           {charge},
		"交易号：" + trade + "  ¥12.34  支付成功":                        {charge},
		"2026-12-20 12:03:10,`" + trade + ",\"Order-1\",12.34,1": {charge, "order Order-1"},
		"refund-77": {"refund refund-77"},
		"r20261220": {"refund refund-77"},
		"Key-1":     {charge},
		"key-2":     {second},
		"back-1":    {"refund refund-77"},
		intent:      {second},
		"https://dashboard.example/payments/" + intent: {second},
		"=order 2":            {"order =order 2"},
		"4200002026122012345": {"case 1"},
		"nobody's":            nil,
		"":                    nil,
		"支付成功":                nil,
	} {
		found, _, err := desk.Find(t.Context(), text, 100)
		require.NoError(t, err, text)
		var got []string
		for _, one := range found {
			if one.Kind == "case" && pgtest.OnCitus() { // Each worker has its own range of case IDs.
				id, err := strconv.ParseUint(one.ID, 10, 64)
				require.NoError(t, err)
				one.ID = strconv.FormatUint(id%(1<<48), 10)
			}
			got = append(got, one.Kind+" "+one.ID)
		}
		require.Equal(t, want, got, "of %q", text)
	}
	_, keys, err := desk.Find(t.Context(), "Key-", 100)
	require.NoError(t, err)
	require.Len(t, keys, 1, "keys are found by how they begin")
}

// The order that a key belongs to is still found after the key was purged.
func TestKeyAfterItsEnd(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, paidAndBack+"; DELETE FROM guard.idempotency_keys")
	story, err := deskOf(t, db).Key(t.Context(), "shop", "back-1")
	require.NoError(t, err)
	require.Equal(t, []string{"Order-1"}, story.Orders)
}

func TestCSV(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	// A charge ID contains a timestamp, and in production the order is created at that time. The test's IDs are fixed,
	// so set the orders' creation times to match them.
	pgtest.RunScript(t, conn, paidAndBack+`;
		UPDATE payments.orders SET created_at = payments.charge_time(p_charge_id => coalesce(paid_charge_id, open_charge_id))`)
	desk := deskOf(t, db)
	zone := time.FixedZone("UTC+8", 8*3600)
	write := func(list operator.List, q operator.Query) (rows [][]string) {
		var out bytes.Buffer
		require.NoError(t, desk.WriteCSV(t.Context(), &out, list, q, zone))
		text, marked := strings.CutPrefix(out.String(), "\ufeff")
		require.True(t, marked, "Excel takes it for UTF-8 by that")
		rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
		require.NoError(t, err)
		return rows
	}
	orders := write(operator.ListOrders, operator.Query{})
	require.Equal(t, []string{"time (UTC+8)", "merchant", "order", "state", "provider", "currency", "amount", "refunded", "subject", "dispute", "metadata", "deliverable"}, orders[0])
	require.Equal(t, []string{"shop", "'=order 2", "processing", "stripe", "USD", "0.50", "0.00"}, orders[1][1:8])
	require.Equal(t, []string{"shop", "Order-1", "partially_refunded", "alipay", "CNY", "12.34", "0.34"}, orders[2][1:8])
	paid := write(operator.ListPayments, operator.Query{State: "succeeded"})
	require.Subset(t, paid[1], []string{"nobodys", "10.50", "unmatched"})
	require.Contains(t, paid[2], trade+"\t")
	require.Equal(t, "0.34", write(operator.ListRefunds, operator.Query{})[1][11])
	require.Equal(t, "10.50", write(operator.ListCases, operator.Query{})[1][12])

	_, err := conn.Exec(t.Context(), manyOrders)
	require.NoError(t, err)
	require.Len(t, write(operator.ListOrders, operator.Query{}), 3003, "more than a page")
	require.Len(t, write(operator.ListOrders, operator.Query{Limit: 1500}), 1501)
	require.Len(t, write(operator.ListOrders, operator.Query{State: "refunded"}), 31)
}

// An order shows everything that happened to it, including who refunded it.
func TestOrder(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	pgtest.RunScript(t, db.Conn(t), paidAndBack+`;
		SELECT payments.apply_webhook('webhook:2', 'dispute_opened',
			jsonb_build_object('provider', 'alipay', 'number', 'px-Order-1', 'order_id', 'Order-1', 'trade_no', '`+trade+`', 'amount', 1234, 'currency', 'CNY', 'dispute_id', 'du_1', 'dispute_amount', 1000, 'code', 'fraudulent', 'respond_by', '2027-01-01'))`)
	desk := deskOf(t, db)
	for range 2 {
		require.NoError(t, desk.NoteRefund(t.Context(), operator.Order{Merchant: "shop", ID: "Order-1"}, "refund-77", "ann", "broken cup"))
	}
	require.ErrorContains(t, desk.NoteRefund(t.Context(), operator.Order{Merchant: "shop", ID: "Order-1"}, "refund-78", " ", ""), "p_actor")
	order, err := desk.Order(t.Context(), "", "Order-1")
	require.NoError(t, err)
	require.EqualValues(t, 34, order.Refunded)
	require.Len(t, order.Disputes, 1)
	require.EqualValues(t, 1000, order.Disputes[0].Amount)
	require.Len(t, order.Cases, 1)
	require.Equal(t, "CNY", order.Cases[0].Currency)
	require.Equal(t, 2027, order.Cases[0].RespondBy.Year())
	var noted []operator.Event
	for _, event := range order.Story {
		if event.Event == "operator_refund" {
			noted = append(noted, event)
		}
	}
	require.Len(t, noted, 1)
	require.Equal(t, map[string]any{"refund_id": "refund-77", "actor": "ann", "reason": "broken cup"}, noted[0].Detail)
}

// A payment that a webhook has reported is not in doubt, even though the server that
// started it died and its client has no response yet.
func TestDecidedIsNotInDoubt(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, `
		SELECT payments.start_charge('shop', 'told', 'POST /v1/charges', sha256('x'), 'told', 'ch_01a2939da68b7905b38e47c4c18737a7',
			'alipay', 1234, 'CNY', 'told', 'stem', true, p_lease => '1 microsecond');
		SELECT payments.start_charge('shop', 'lost', 'POST /v1/charges', sha256('x'), 'lost', 'ch_01a2939da68b7905b38e47c4c18737a8',
			'alipay', 1234, 'CNY', 'lost', 'stem', true, p_lease => '1 microsecond');
		SELECT payments.apply_webhook('webhook:1', 'paid',
			jsonb_build_object('provider', 'alipay', 'number', 'told', 'order_id', 'told', 'trade_no', 'T1', 'amount', 1234, 'currency', 'CNY'))`)
	desk := deskOf(t, db)
	doubts, err := desk.InDoubt(t.Context(), 100)
	require.NoError(t, err)
	require.Len(t, doubts, 1)
	require.Equal(t, "lost", doubts[0].OrderID)
	keys, err := desk.Keys(t.Context(), operator.Filter{State: "in_doubt", Limit: 100})
	require.NoError(t, err)
	require.Len(t, keys, 1)
	require.Equal(t, "lost", keys[0].Key)
}
