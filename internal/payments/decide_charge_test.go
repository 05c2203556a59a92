package payments_test

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"
)

// decideChargeSQL calls payments.decide_charge with the time fixed at noon. Each example overrides these defaults: the
// order is unpaid, its open charge ch_1 is a pending WeChat Pay QR code that was queried a minute ago, and the request
// asks for the same kind of code.
const decideChargeSQL = `
SELECT concat_ws(' ', d.outcome, (d.charge).movement_id)
  FROM payments.decide_charge(
           p_order => jsonb_populate_record(NULL::payments.orders, '{
               "order_id": "o", "status": "processing", "open_charge_id": "ch_1", "explicit_expiry": false, "amount": 1000, "currency": "CNY",
               "expires_at": "2026-01-01T12:30:00Z"}' || $1::jsonb),
           p_request => jsonb_populate_record(NULL::payments.movements, '{
               "provider": "wechat", "method": "", "parameter_hash": "", "direct": false, "payable_until": "2026-01-01T12:30:00Z",
               "amount": 1000, "currency": "CNY"}' || $2::jsonb),
           p_current => CASE WHEN $3::jsonb <> 'null' THEN jsonb_populate_record(NULL::payments.movements, '{
               "movement_id": "ch_1", "kind": "charge", "status": "pending", "origin": "client", "provider": "wechat", "method": "",
               "parameter_hash": "", "direct": false, "debiting": false, "created_at": "2026-01-01T11:50:00Z", "sent_at": "2026-01-01T11:50:00Z",
               "queried_at": "2026-01-01T11:59:00Z", "payable_until": "2026-01-01T12:20:00Z"}' || $3::jsonb) END,
           p_page => jsonb_populate_record(NULL::payments.movements, jsonb_build_object('movement_id', nullif($4::text, ''))),
           p_may_repeat => $5::boolean, p_checked => $6::text[], p_replaces => nullif($7::text, ''), p_now => '2026-01-01T12:00:00Z',
           p_off_session => $8::boolean) AS d`

func TestDecideCharge(t *testing.T) {
	t.Parallel()
	const (
		none   = `null`
		card   = `{"provider": "stripe", "direct": true}`
		dearer = `{"amount": 1200}`
		alipay = `{"provider": "alipay"}`
	)
	conn, first := connectWithoutTables(t), []string{"ch_1"}
	for name, example := range map[string]struct {
		order, request, current, page, replaces string
		mayRepeat, offSession                   bool
		checked                                 []string
		want                                    string
	}{
		"an order without a charge takes one": {current: none, want: "claimed"},
		"a paid order names its payment":      {order: `{"paid_charge_id": "ch_1"}`, current: `{"status": "succeeded"}`, want: "order_paid ch_1"},
		"paid outranks cancelled":             {order: `{"paid_charge_id": "ch_1", "cancelled_at": "2026-01-01T11:00:00Z"}`, want: "order_paid ch_1"},
		"a closed order":                      {order: `{"status": "closed"}`, current: none, want: "order_closed"},
		"a cancelled order":                   {order: `{"cancelled_at": "2026-01-01T11:00:00Z"}`, current: none, want: "order_closed"},
		"an order that expires now":           {order: `{"expires_at": "2026-01-01T12:00:00Z"}`, current: `{"status": "failed"}`, want: "order_closed"},

		"a cancelled order waits for its charge": {order: `{"cancelled_at": "2026-01-01T11:00:00Z"}`, want: "charge_in_progress ch_1"},
		"so does an expired one":                 {order: `{"expires_at": "2026-01-01T12:00:00Z"}`, want: "charge_in_progress ch_1"},
		"another amount":                         {request: dearer, want: "order_mismatch"},
		"another currency":                       {request: `{"currency": "USD"}`, want: "order_mismatch"},
		"paid outranks the amount":               {order: `{"paid_charge_id": "ch_1"}`, request: dearer, want: "order_paid ch_1"},
		"so does a debit":                        {request: dearer, current: `{"debiting": true}`, want: "charge_in_progress ch_1"},
		"and a voucher":                          {request: dearer, current: `{"submitted": true}`, want: "charge_in_progress ch_1"},

		"a job leaves the buyer's page open": {request: card, offSession: true, want: "charge_in_progress ch_1"},
		"but not for more than an hour":      {request: card, offSession: true, current: `{"created_at": "2026-01-01T11:00:00Z"}`, want: "close_first ch_1"},
		"or after it has expired":            {request: card, offSession: true, current: `{"payable_until": "2026-01-01T12:00:00Z"}`, want: "close_first ch_1"},
		"a job leaves an old voucher":        {request: card, offSession: true, current: `{"created_at": "2026-01-01T01:00:00Z", "submitted": true}`, want: "charge_in_progress ch_1"},

		"the same request queries first":     {want: "query_first ch_1"},
		"also if nobody has queried":         {current: `{"queried_at": null}`, want: "query_first ch_1"},
		"then it gets the open charge":       {checked: first, want: "charge_open ch_1"},
		"a recent query is not repeated":     {current: `{"queried_at": "2026-01-01T11:59:58Z"}`, want: "charge_open ch_1"},
		"a link about to expire is closed":   {current: `{"payable_until": "2026-01-01T12:00:30Z"}`, want: "close_first ch_1"},
		"a charge to replace is closed":      {replaces: "ch_1", want: "close_first ch_1"},
		"other fields are another request":   {request: `{"parameter_hash": "x"}`, want: "close_first ch_1"},
		"another method is another request":  {request: `{"method": "h5"}`, want: "close_first ch_1"},
		"a debit in progress is queried":     {request: alipay, current: `{"debiting": true}`, want: "query_first ch_1"},
		"and then blocks":                    {request: alipay, current: `{"debiting": true}`, checked: first, want: "charge_in_progress ch_1"},
		"a direct debit in doubt blocks":     {request: alipay, current: `{"status": "in_doubt", "direct": true}`, want: "charge_in_progress ch_1"},
		"a legacy charge in doubt blocks":    {request: alipay, current: `{"status": "in_doubt", "origin": "legacy"}`, want: "charge_in_progress ch_1"},
		"a code in doubt does not block":     {request: alipay, current: `{"status": "in_doubt"}`, want: "claimed ch_1"},
		"a failed charge does not block":     {current: `{"status": "failed", "direct": true}`, want: "claimed ch_1"},
		"a running request blocks its peer":  {current: `{"status": "processing"}`, want: "charge_in_progress ch_1"},
		"a resent request does not":          {current: `{"status": "processing", "earlier_sent_at": "2026-01-01T11:40:00Z"}`, want: "claimed ch_1"},
		"the buyer may switch provider":      {request: alipay, current: `{"status": "processing"}`, want: "claimed ch_1"},
		"but not in the first five seconds":  {request: alipay, current: `{"status": "processing", "sent_at": "2026-01-01T11:59:56Z"}`, want: "charge_in_progress ch_1"},
		"another provider closes first":      {request: alipay, want: "close_first ch_1"},
		"a code that stays open is left":     {request: alipay, checked: first, want: "claimed ch_1"},
		"a card that stays open blocks":      {request: alipay, current: card, checked: first, want: "charge_in_progress ch_1"},
		"a charge newer than the check does": {request: alipay, checked: []string{"ch_0"}, want: "charge_in_progress ch_1"},

		"a card closes a bank debit's page":    {request: card, current: none, page: "ch_0", want: "close_first ch_0"},
		"and waits if that page stays open":    {request: card, current: none, page: "ch_0", checked: []string{"ch_0"}, want: "charge_in_progress ch_0"},
		"a debit that could repeat a lost one": {request: card, current: none, mayRepeat: true, want: "charge_in_progress"},
	} {
		var got string
		require.NoError(t, conn.QueryRow(t.Context(), decideChargeSQL, cmp.Or(example.order, "{}"), cmp.Or(example.request, "{}"), cmp.Or(example.current, "{}"),
			example.page, example.mayRepeat, example.checked, example.replaces, example.offSession).Scan(&got), name)
		require.Equal(t, example.want, got, name)
	}
}
