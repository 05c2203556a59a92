package paymentapi_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Clients send the end of the year 9999 to mean "never". In the database's time zone, that is the year 10000.
func TestOrderThatNeverExpires(t *testing.T) {
	t.Parallel()
	db := pgtest.Audited(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, "ALTER DATABASE "+conn.Config().Database+" SET timezone = 'Asia/Shanghai'")
	h := setupOn(t, db.URL, db.AppURL)
	for i, expiry := range []string{`"9999-12-31T23:59:59Z"`, `"9999-12-31T23:59:59-05:00"`} {
		order := fmt.Sprint("never", i)
		h.expect(http.StatusCreated, h.post("/v1/orders", order,
			fmt.Sprintf(`{"order_id":%q,"amount":1000,"currency":"CNY","expires_at":%s}`, order, expiry)))
		h.expect(http.StatusCreated, h.charge("charge-"+order,
			fmt.Sprintf(`{"order_id":%q,"provider":"wechat","amount":1000,"currency":"CNY","subject":"Tea"}`, order)))
		read := h.expect(http.StatusOK, h.get("/v1/orders/"+order))
		require.Equal(t, "9999-12-31T00:00:00Z", read.field(t, "expires_at"))
	}
	h.expect(http.StatusOK, h.get("/v1/orders"))
	h.expect(http.StatusOK, h.get("/v1/charges"))

	// A row that cannot be decoded is no outage, and a retry does not help.
	h.exec("UPDATE payments.orders SET expires_at = '10001-01-01' WHERE order_id = 'never0'")
	h.expect(http.StatusInternalServerError, h.get("/v1/orders/never0"))
	h.expect(http.StatusInternalServerError, h.get("/v1/orders"))
}
