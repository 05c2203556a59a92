package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestPaymentsAreFilteredAndExportedAsTheyAreShown(t *testing.T) {
	t.Parallel()
	h := setupSimulated(t, console.Access{Password: password}, pgtest.New(t), pspsim.Options{Buyer: pspsim.BuyerWaits})
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.charge("wallet", "tea-switched"))
	h.simulator.SetBuyer(pspsim.BuyerAtOnce)
	for order, currency := range map[string]string{"tea-switched": "CNY", "tea-all": "USD", "tea-part": "JPY"} {
		const body = `{"order_id":%q,"provider":"stripe","amount":1050,"currency":%q,"payment_method":"pm_card_visa"}`
		require.Equal(t, http.StatusCreated, h.post("/v1/charges", order, fmt.Sprintf(body, order, currency)))
	}
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "r1", `{"order_id":"tea-all","amount":1050}`))
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "r2", `{"order_id":"tea-part","amount":50}`))
	for filter, row := range map[string]string{
		"payments?state=refunded":               `tea-all,.*,succeeded,.*,10.50,refunded\s`,
		"payments?state=refunded&merchant=shop": `tea-all,`,
		"payments?state=closed":                 `tea-switched,.*,failed,.*,0.00,closed\s`,
		"payments?currency=jpy&min=1000":        `tea-part,.*,50,succeeded\s`,
		"refunds?currency=USD":                  `tea-all,`,
		"orders?currency=USD":                   `tea-all,`,
	} {
		export := ann.get("/console/" + filter + "&format=csv").body
		require.Regexp(t, row, export, filter)
		require.Equal(t, 2, strings.Count(export, "\n"), filter)
		require.Len(t, regexp.MustCompile(`tea-\w+`).FindAllString(ann.get("/console/"+filter).text(), -1), 1, filter)
	}
	require.Equal(t, http.StatusUnprocessableEntity, ann.get("/console/payments?currency=dollars").status)
}
