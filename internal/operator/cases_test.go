package operator_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// manyCases creates orders with one case each, for three merchants: "shop" has many orders, "season" has only old
// ones, and "small" has few. Some cases are open, and some of those have a deadline.
const manyCases = `
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, fast_path, created_at, updated_at)
SELECT 'order-' || i, CASE WHEN i % 1000 = 0 THEN 'small' WHEN i <= 6000 THEN 'season' ELSE 'shop' END, 1000, 'CNY', 'pending', true, at, at
  FROM generate_series(1, 60000) AS i, LATERAL (SELECT timestamptz '2026-01-01' + i * interval '1 minute') AS t (at);
INSERT INTO payments.cases (merchant, kind, order_id, detail, opened_at, resolved_at)
SELECT o.merchant, 'dispute', o.order_id, jsonb_build_object('provider', CASE WHEN i % 2 = 0 THEN 'stripe' ELSE 'alipay' END)
           || CASE WHEN i % 3 = 0 THEN jsonb_build_object('respond_by', o.created_at + i % 7 * interval '1 day') ELSE '{}' END,
       o.created_at, CASE WHEN i % 500 <> 0 THEN o.created_at + i % 5 * interval '1 hour' END
  FROM payments.orders AS o, LATERAL (SELECT split_part(o.order_id, '-', 2)::int) AS n (i);
VACUUM ANALYZE payments.orders;
VACUUM ANALYZE payments.cases`

// The cases of one merchant, provider or period are listed completely and in order, and
// each page reads only a small part of the table.
func TestCasesOfOne(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn := db.Conn(t)
	for statement := range strings.SplitSeq(manyCases, ";\n") {
		_, err := conn.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
	desk := deskOf(t, db)
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	for name, q := range map[string]operator.Query{
		"shop": {Merchant: "shop", State: "open"}, "season": {Merchant: "season"}, "small": {Merchant: "small"}, "nobody": {Merchant: "nobody"},
		"small at one provider": {Merchant: "small", Provider: "stripe"}, "open at one provider": {Provider: "stripe", State: "open"},
		"one day": {From: day(3), Until: day(4)}, "resolved on no day": {State: "resolved", Until: day(1)},
		"busy days":         {State: "resolved", From: day(3), Until: day(5)},
		"small until a day": {Merchant: "small", Until: day(9)},
	} {
		want := listed(t, conn, `
			SELECT case_id::text FROM payments.cases AS c JOIN payments.orders AS o USING (order_id, merchant)
			 WHERE ($1::text = '' OR merchant = $1) AND ($2::text = '' OR (resolved_at IS NULL) = ($2 = 'open')) AND ($3::text = '' OR detail ->> 'provider' = $3)
			   AND opened_at >= coalesce($4::timestamptz, '-infinity') AND opened_at < coalesce($5::timestamptz, 'infinity')
			 ORDER BY resolved_at DESC NULLS FIRST, coalesce((detail ->> 'respond_by')::timestamptz, 'infinity'), opened_at, case_id`, q)
		require.Equal(t, want, all(t, desk.CaseList, q, func(c operator.Case) string { return strconv.FormatInt(c.ID, 10) }), name)
	}
	for _, condition := range []string{"p_merchant => 'shop'", "p_merchant => 'season'", "p_merchant => 'small'", "p_provider => 'wechat'"} {
		read := pgtest.Pages(t, conn, "SELECT payments.operator_case_list("+condition+")")
		t.Logf("%d pages: %s", read, condition)
		require.Less(t, read, 8000, condition)
	}
}
