package paymentapi_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

// The releases of schema version 36 lack read_order. One server runs throughout.
func TestPaymentStatusAppearsWithTheMigration(t *testing.T) {
	t.Parallel()
	if pgtest.OnCitus() {
		t.Skip("the releases' dumps are of a single server")
	}
	for _, release := range upgrade.Releases {
		if release.Schema != 36 {
			continue
		}
		t.Run(release.Name(), func(t *testing.T) {
			t.Parallel()
			db := pgtest.Empty(t)
			require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
			h := setupOn(t, db.URL, db.AppURL)
			h.paidOrder("before", 1000)
			h.expect(http.StatusNotFound, h.get("/v1/orders/unknown"))
			paid := h.expect(http.StatusOK, h.get("/v1/orders/before"))
			require.Equal(t, true, paid.field(t, "deliverable"))
			refused := h.expect(http.StatusOK, h.post("/v1/orders/before/refuse", "", ""))
			require.NotContains(t, paid.body+refused.body, "payment_status")

			require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
			after := h.expect(http.StatusOK, h.get("/v1/orders/before"))
			require.NotEmpty(t, after.field(t, "payment_status"))
			require.JSONEq(t, refused.body, regexp.MustCompile(`"payment_status":"\w+",`).ReplaceAllString(after.body, ""))
		})
	}
}
