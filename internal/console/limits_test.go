package console_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Each time zone moves the last day of the year 9999, or the first of the year 1, into another year.
func TestWhatTheAPIAcceptsCanBeReadBack(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"Pacific/Kiritimati", "Etc/GMT+12"} {
		t.Run(zone, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Unused(t)
			conn := db.Conn(t)
			pgtest.RunScript(t, conn, "ALTER DATABASE "+conn.Config().Database+" SET timezone = '"+zone+"'")
			h := setupBehindProxy(t, db)

			// The metadata and the items are at their limits. The longest spelling of a character is a surrogate pair.
			const escaped, character = `\ud840\udc00`, "𠀀"
			var members, items []string
			want := map[string]string{}
			for i := range 50 {
				members = append(members,
					fmt.Sprintf(`"%s%02d":"%s"`, strings.Repeat(escaped, 38), i, strings.Repeat(escaped, 500)))
				want[fmt.Sprintf("%s%02d", strings.Repeat(character, 38), i)] = strings.Repeat(character, 500)
			}
			api := apiclient.Client{URL: h.server.URL, APIKey: apiKey}
			for i := range 2 {
				sku := fmt.Sprint(strings.Repeat("s", 127), i)
				items = append(items, `{"sku":"`+sku+`","quantity":1000000}`)
				got := api.Send(t.Context(), http.MethodPut, "/v1/stock/"+sku, sku, `{"on_hand":1000000}`)
				require.Equal(t, http.StatusOK, got.Status, got.Body)
			}
			metadata := `"metadata":{` + strings.Join(members, ",") + `}`
			require.Equal(t, http.StatusCreated, h.post("/v1/orders", "order", `{"order_id":"large","amount":9007199254740991,`+
				`"currency":"CNY","expires_at":253402300799,"items":[`+strings.Join(items, ",")+`],`+metadata+`}`))
			require.Equal(t, http.StatusCreated, h.payByCard("paid", "pm_card_visa", 1000, "USD", ","+metadata))
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "back",
				`{"order_id":"paid","refund_id":"r1","amount":1,`+metadata+`}`))
			h.summarize()

			for _, path := range []string{"/v1/orders/large", "/v1/refunds/r1"} {
				var read struct{ Metadata map[string]string }
				require.NoError(t, json.Unmarshal([]byte(api.Get(t.Context(), path).Body), &read), path)
				require.Equal(t, want, read.Metadata, path)
			}
			ann := h.visitAs("ann")
			const allTime = "?from=0001-01-02T00:00:00Z&before=9999-12-31T23:59:59-12:00"
			for _, list := range []string{"orders" + allTime, "charges", "refunds"} {
				got := api.Get(t.Context(), "/v1/"+list)
				require.Equal(t, http.StatusOK, got.Status, got.Body)
				require.Contains(t, got.Body, `"paid"`, list)
			}
			for _, list := range []string{"orders", "payments", "refunds"} {
				require.Contains(t, ann.get("/console/"+list+"?from=0001-01-02&to=9999-12-31").text(), "paid shop", list)
			}
			require.Contains(t, ann.get("/console/order?id=large").text(), "¥90,071,992,547,409.91")

			h.exec("UPDATE payments.orders SET expires_at = '10001-01-01' WHERE order_id = 'large'")
			require.Equal(t, http.StatusInternalServerError, ann.get("/console/order?id=large").status, "it is no outage")
		})
	}
}

func TestACutListOffersItsRest(t *testing.T) {
	t.Parallel()
	h := setupBehindProxy(t, pgtest.New(t))
	h.exec(`SELECT guard.claim('app', 'doubt-' || i, 'POST /pay', sha256(''), '1 microsecond')
		FROM generate_series(1, 101) AS i`)
	ann := h.visitAs("ann")
	for _, path := range []string{"/console/in-doubt?", "/console/search?q=doubt-&"} {
		page := ann.get(path)
		require.Equal(t, 100, strings.Count(page.body, ">doubt-"), path)
		require.Contains(t, page.text(), "Each list shows at most 100 rows. Show more")
		require.Contains(t, page.body, strings.ReplaceAll(path, "&", "&amp;")+`rows=1000"`)
		page = ann.get(path + "rows=1000")
		require.Equal(t, 101, strings.Count(page.body, ">doubt-"), path)
		require.NotContains(t, page.text(), "Show more")
	}
}
