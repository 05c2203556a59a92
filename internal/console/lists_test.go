package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An accountant looks through one day's payments, page by page.
func TestLists(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Contains(t, ann.get("/console/orders").text(), "Nothing matches.")
	h.paidOrder(ann, "order-1")
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "back", `{"order_id":"order-1","amount":250}`))
	_, err := h.conn.Exec(t.Context(), `
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
		SELECT 'old-' || i, 'shop', i, 'JPY', 'closed', t.at, t.at
		  FROM pg_catalog.generate_series(1, 60) AS i, LATERAL (SELECT '2026-01-01 12:00+00'::timestamptz + i * interval '1 minute') AS t (at)`)
	require.NoError(t, err)

	page := ann.get("/console/orders?state=&provider=&day=")
	require.Contains(t, page.text(), "order-1 shop Tea ¥10.50 ¥2.50 refunded partially refunded Alipay")
	older := regexp.MustCompile(`href="([^"]*)" rel="next"`).FindStringSubmatch(page.body)
	require.NotNil(t, older)
	second := ann.get(strings.ReplaceAll(older[1], "&amp;", "&"))
	require.Contains(t, second.text(), "old-1 shop JP¥1 closed")
	require.NotContains(t, second.body, `rel="next"`)
	require.Contains(t, second.text(), "Back to the newest")
	seen := map[string]bool{}
	for _, row := range regexp.MustCompile(`order\?id=([a-z0-9-]+)&`).FindAllStringSubmatch(page.body+second.body, -1) {
		require.False(t, seen[row[1]], "%s stands on both pages", row[1])
		seen[row[1]] = true
	}
	require.Len(t, seen, 61)

	for path, want := range map[string]string{
		"/payments?state=succeeded&provider=alipay": "order-1 shop Tea ¥10.50 ¥2.50 refunded succeeded Alipay", "/payments?provider=wechat": "Nothing matches.",
		"/refunds": "order-1 shop Tea ¥2.50 succeeded Alipay", "/orders?day=2026-01-01&state=closed": "old-60", "/orders?day=2026-01-02": "Nothing matches.",
		"/cases": "Nothing is waiting for you.", "/cases?state=resolved": "Nothing matches.",
	} {
		require.Contains(t, ann.get("/console"+path).text(), want, path)
	}
	file := ann.get("/console/payments?format=csv&state=succeeded&day=")
	require.Equal(t, `attachment; filename="payments.csv"`, file.header.Get("Content-Disposition"))
	require.Regexp(t, `(?s)^\x{feff}time \(UTC\),.*order-1,.*,10\.50`, file.body)
	require.Equal(t, 61+1, strings.Count(ann.get("/console/orders?format=csv").body, "\r\n"), "all pages at once")
	for _, wrong := range []string{"/orders?state=unheard", "/orders?day=yesterday", "/payments?provider=%00", "/refunds?provider=%ff"} {
		page := ann.get("/console" + wrong)
		require.Equal(t, http.StatusUnprocessableEntity, page.status, wrong)
		require.Contains(t, page.text(), "Choose the ")
	}
	for _, after := range []string{"x", "e30", "bnVsbA", fmt.Sprintf("%0300d", 1)} {
		require.Less(t, ann.get("/console/orders?after="+after).status, http.StatusInternalServerError, after)
	}
}

// A user in Shanghai sees dates and times in Shanghai's time zone.
func TestTheBrowsersClock(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	_, err := h.conn.Exec(t.Context(), `
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
		VALUES ('late', 'shop', 1, 'CNY', 'closed', '2026-01-01 17:30+00', '2026-01-01 17:30+00')`)
	require.NoError(t, err)
	require.Contains(t, ann.get("/console/orders?day=2026-01-01").text(), "2026-01-01 17:30:00")
	ann.header.Set("Cookie", "payonce_zone=Asia/Shanghai")
	require.Contains(t, ann.get("/console/orders?day=2026-01-02").text(), "2026-01-02 01:30:00")
	require.Contains(t, ann.get("/console/orders").text(), "Times are in Asia/Shanghai.")
	for _, zone := range []string{"Nowhere/None", "../../etc/passwd", "Local", ""} {
		ann.header.Set("Cookie", "payonce_zone="+zone)
		require.Contains(t, ann.get("/console/orders").text(), "Times are in UTC.", zone)
	}
}
