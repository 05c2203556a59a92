package timeline_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var english = i18n.Locale{Now: time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)}

// read parses an order in the form that payments.operator_order returns. Fields that all
// test orders share may be omitted.
func read(t *testing.T, order string) operator.Order {
	t.Helper()
	order = regexp.MustCompile(`"at"`).ReplaceAllString(order, `"source":"journal","at"`)
	var found operator.Order
	require.NoError(t, json.Unmarshal([]byte(order), &found))
	found.Currency, found.UpdatedAt = "CNY", time.Date(2026, 12, 19, 0, 0, 0, 0, time.UTC)
	for _, movements := range [][]operator.Movement{found.Charges, found.Refunds} {
		for i := range movements {
			movements[i].Currency, movements[i].UpdatedAt = "CNY", time.Date(2026, 12, 20, 12, 3, 12, 0, time.UTC)
		}
	}
	for i := range found.Disputes {
		found.Disputes[i].Currency = "CNY"
	}
	return found
}

func TestSummarize(t *testing.T) {
	t.Parallel()
	const paid = `{"status":"paid","amount":1234,"paid_charge_id":"c1","charges":[{"charge_id":"c1","provider":"alipay","status":"succeeded","amount":1234}]`
	for want, order := range map[string]string{
		"Paid ¥12.34 with Alipay on 20 December.":                           paid + `}`,
		"Paid ¥12.34 with Alipay on 20 December; ¥2.00 of it was refunded.": paid + `,"payments":[{"charge_id":"c1","refunded":200}]}`,
		"Paid ¥12.34 with Alipay on 20 December, and refunded in full.":     paid + `,"payments":[{"charge_id":"c1","refunded":1234}]}`,
		"Paid ¥12.34 with Alipay on 20 December. A refund of ¥2.00 is on its way: Alipay is working on it.": paid +
			`,"refunds":[{"refund_id":"r1","charge_id":"c1","status":"pending","amount":200}]}`,
		"Paid ¥12.34 with Alipay on 20 December. 2 refunds, ¥2.00 in all, are on their way: " +
			"Alipay is working on them.": paid +
			`,"refunds":[{"refund_id":"r1","charge_id":"c1","status":"pending","amount":150},
			{"refund_id":"r2","charge_id":"c1","status":"pending","amount":50},{"status":"failed","amount":1}]}`,
		"Paid ¥12.34 with Alipay on 20 December. The buyer disputes it, and the bank took ¥12.34 back.": paid +
			`,"disputes":[{"status":"pending","amount":1234},{"status":"failed","amount":900}]}`,
		"Paid ¥12.34 with Alipay on 20 December. The buyer also paid ¥12.34 with WeChat Pay, which this order did not need.": strings.Replace(paid,
			`[`, `[{"charge_id":"c2","provider":"wechat","status":"succeeded","amount":1234},`, 1) +
			`,"payments":[{"charge_id":"c2","paid":1234}]}`,
		"Not paid. The order closed on 19 December.": `{"status":"closed","amount":1234}`,
		"Not paid. The order closed on 19 December. A payment of ¥12.34 with Alipay came too late, and was refunded.": `{
			"status":"closed","amount":1234,
			"charges":[{"charge_id":"c1","provider":"alipay","status":"succeeded","amount":1234}],
			"payments":[{"charge_id":"c1","paid":1234,"returned":1234}]}`,
		"Not paid yet: the buyer still has to pay ¥12.34 with WeChat Pay.": `{"status":"processing","amount":1234,"charges":[
			{"charge_id":"c1","provider":"wechat","status":"pending","amount":1234},{"charge_id":"c2","provider":"alipay","status":"failed","amount":1234}]}`,
		"Not known yet: the payment of ¥12.34 with Stripe is under way.": `{"status":"processing","amount":1234,"charges":[
			{"charge_id":"c1","provider":"stripe","status":"pending","debiting":true,"amount":1234}]}`,
		"Not paid. The order was cancelled, and its charge with Alipay is being closed.": `{"status":"processing","amount":1234,
			"cancelled_at":"2026-12-20T12:00:00Z","charges":[{"charge_id":"c1","provider":"alipay","status":"pending","amount":1234}]}`,
		"Not paid. The order has expired, and closes when its charge with Alipay has ended.": `{"status":"processing",
			"expires_at":"2026-12-19T23:59:00Z","charges":[{"charge_id":"c1","provider":"alipay","status":"pending"}]}`,
		"Not paid yet: the buyer still has to pay ¥12.34 with Alipay.": `{"expires_at":"2026-12-20T00:01:00Z",
			"status":"processing","charges":[{"charge_id":"c1","provider":"alipay","status":"pending","amount":1234}]}`,
		"Not known yet: Alipay has not said whether the buyer paid ¥12.34. We keep asking.": `{"status":"processing","amount":1234,"charges":[
			{"charge_id":"c1","provider":"alipay","status":"in_doubt","amount":1234}]}`,
		"Not paid. The last try, with Stripe on 20 December, did not go through. The card has expired.": `{"status":"pending","amount":1234,"charges":[
			{"charge_id":"c1","provider":"stripe","status":"failed","failure_code":"expired_card","amount":1234}]}`,
		"Not paid yet: nobody has tried to pay the ¥12.34.": `{"status":"pending","amount":1234}`,
	} {
		require.Equal(t, want, timeline.Summarize(english, read(t, order)).Text)
		require.Regexp(t, `[。]$`, timeline.Summarize(i18n.Locale{Language: i18n.Chinese}, read(t, order)).Text)
	}
}

func TestSeveralOpenRefundsAreNotCalledOne(t *testing.T) {
	t.Parallel()
	for state, want := range map[string][2]string{
		`"status":"in_doubt"`:                        {"were sent", "已提交"},
		`"status":"pending"`:                         {"are on their way", "处理中"},
		`"status":"pending","destination":"waiting"`: {"cannot reach the buyer", "无法退给买家"},
	} {
		refund := `{"charge_id":"c1","amount":150,` + state + `}`
		order := read(t, `{"paid_charge_id":"c1","charges":[{"charge_id":"c1","provider":"alipay","amount":1234}],
			"refunds":[`+refund+`,`+refund+`]}`)
		require.Contains(t, timeline.Summarize(english, order).Text, " 2 refunds, ¥3.00 in all, "+want[0])
		require.Contains(t, timeline.Summarize(i18n.Locale{Language: i18n.Chinese}, order).Text,
			"2 笔退款（共 ¥3.00）"+want[1])
	}
}

func TestNext(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]string{
		"succeeded": "Nothing has to be done.", "pending": "The buyer can still pay", "in_doubt": "Do not have the buyer pay again yet.", "failed": "The buyer can try again",
	} {
		order := operator.Order{Charges: []operator.Movement{{ChargeID: "c1", Status: status}}}
		if status == "succeeded" {
			order.PaidChargeID, order.NextStep = &order.Charges[0].ChargeID, "none"
		}
		require.Contains(t, timeline.Next(english, order), want)
	}
	require.Contains(t, timeline.Next(english, operator.Order{Status: "closed"}), "a new order")
	renewal := read(t, `{"charges":[{"charge_id":"c1","status":"failed","needs_buyer":true}]}`)
	require.Contains(t, timeline.Next(english, renewal), "Do not charge the saved card again.")
}

func TestLines(t *testing.T) {
	t.Parallel()
	order := read(t, `{"status":"paid","amount":1234,"paid_charge_id":"c1",
	 "charges":[{"charge_id":"c1","provider":"alipay","status":"succeeded","amount":1234}],
	 "refunds":[{"refund_id":"r1","charge_id":"c1","status":"failed","amount":200,"failure_code":"X1","failure_message":"no such card"}],
	 "story":[
	 {"at":"2026-12-20T12:03:09Z","event":"key_claimed","subject":"c1","detail":{"key":"k1"}},
	 {"at":"2026-12-20T12:03:09Z","event":"charge_started","subject":"c1","detail":{"provider":"alipay","number":"tea-1","attempt":1}},
	 {"at":"2026-12-20T12:03:10Z","event":"charge_unanswered","subject":"c1","detail":{}},
	 {"at":"2026-12-20T12:03:12Z","event":"charge_succeeded","subject":"c1","detail":{"trade_no":"2026"}},
	 {"at":"2026-12-20T12:03:12Z","event":"response_stored","subject":"c1","detail":{"status":201}},
	 {"at":"2026-12-20T12:04:00Z","event":"refund_started","subject":"r1","detail":{"refund_id":"r1","amount":200}},
	 {"at":"2026-12-20T12:04:01Z","event":"notified","subject":"c1","detail":{"provider":"alipay","event":"refund_failed"}},
	 {"at":"2026-12-20T12:04:01Z","event":"refund_failed","subject":"r1","detail":{"refund_id":"r1","amount":200,"failure_code":"X1"}},
	 {"at":"2026-12-20T12:04:01Z","event":"case_refund_failed","subject":"c1","detail":{"refund_id":"r1","amount":200}},
	 {"at":"2026-12-20T12:05:00Z","event":"operator_resolve_case","subject":"c1","detail":{"kind":"refund_failed","actor":"Ann","reason":"paid by bank."}}
	 ]}`)
	var told []string
	for _, line := range timeline.Lines(english, order) {
		told = append(told, english.Clock(line.At)+" "+line.Text)
	}
	require.Equal(t, []string{
		"12:03:09 A payment of ¥12.34 with Alipay began.",
		"12:03:10 Alipay did not respond.",
		"12:03:12 We asked; the buyer had paid ¥12.34.",
		"12:04:00 A refund of ¥2.00 began.",
		"12:04:01 The refund of ¥2.00 failed. The provider says: “no such card” (X1).",
		"12:04:01 This needs review: Refund did not arrive.",
		"12:05:00 Ann closed the case “Refund did not arrive”: paid by bank.",
	}, told)
	told = nil
	for _, line := range timeline.Lines(i18n.Locale{Language: i18n.Chinese}, order) {
		told = append(told, line.Text)
	}
	require.Equal(t, "支付宝没有响应。经查询，买家已支付 ¥12.34。", told[1]+told[2])
}

func TestWhoRefunded(t *testing.T) {
	t.Parallel()
	order := read(t, `{"refunds":[{"refund_id":"r1","status":"pending","amount":200}],"story":[
	 {"at":"2026-12-20T12:04:00Z","event":"operator_refund","subject":"r1","detail":{"refund_id":"r1","actor":"ann","reason":"broken pot"}},
	 {"at":"2026-12-20T12:04:00Z","event":"key_claimed","subject":"r1","detail":{}},
	 {"at":"2026-12-20T12:04:00Z","event":"refund_started","subject":"r1","detail":{"refund_id":"r1","amount":200}}]}`)
	lines := timeline.Lines(english, order)
	require.Len(t, lines, 1)
	require.Equal(t, "ann asked for a refund of ¥2.00: broken pot.", lines[0].Text)
}

func TestMerchantWebhookIsListed(t *testing.T) {
	t.Parallel()
	lines := timeline.Lines(english, operator.Order{Story: []operator.Event{
		{Source: "outbox", Event: "case_opened_written"}, {Source: "outbox", Event: "case_opened_delivered"}, {Source: "outbox", Event: "order_confirmation_delivered"},
	}})
	require.Len(t, lines, 1, "once is enough")
	require.Equal(t, "Your shop was notified.", lines[0].Text)
}

// Every journal event of an order either has a text, or is listed here as technical.
func TestEveryEventIsDescribed(t *testing.T) {
	t.Parallel()
	technical := map[string]bool{"notified": true, "charge_taken_over": true, "refund_taken_over": true}
	for _, event := range pgtest.New(t).JournalEvents(t) {
		if !technical[event] {
			lines := timeline.Lines(english, operator.Order{
				Refunds: []operator.Movement{{RefundID: "r1"}},
				Story:   []operator.Event{{Source: "journal", Event: event, Subject: "r1"}},
			})
			require.Len(t, lines, 1, event)
		}
	}
}

func TestMain(m *testing.M) { pgtest.Main(m) }

func TestTwoEqualPaymentsAreTwoLines(t *testing.T) {
	t.Parallel()
	order := operator.Order{Currency: "CNY"}
	for _, id := range []string{"ch_1", "ch_2"} {
		order.Charges = append(order.Charges, operator.Movement{ChargeID: id, Provider: "alipay", Amount: 1234, Currency: "CNY"})
		paid := operator.Event{Source: "journal", Event: "charge_succeeded", Subject: id}
		order.Story = append(order.Story, paid, paid)
	}
	lines := timeline.Lines(i18n.Locale{}, order)
	require.Len(t, lines, 2)
	require.Equal(t, "The buyer paid ¥12.34 with Alipay.", lines[1].Text)
}
