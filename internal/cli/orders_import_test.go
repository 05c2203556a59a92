package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

const chargesHeader = "order_id,provider,number,amount,currency,status,refunds\n"

// prepareImport configures the environment for a new database and simulator.
func prepareImport(t *testing.T) (*pgtest.DB, *pspsim.Simulator) {
	t.Helper()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Conn(t), "sk_test_shop", "shop", ""))
	simulator, served := psptest.Simulate(t, pspsim.Options{Quiet: true})
	for name, value := range psptest.Keys(t).Environment(served.URL, served.URL) {
		t.Setenv(name, value)
	}
	t.Setenv("PAYONCE_DATABASE_URL", db.URL)
	return db, simulator
}

func TestOrdersImportListsNoFailureWhenStopped(t *testing.T) {
	_, simulator := prepareImport(t)
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "rate_limit", Times: 3}))
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		defer stop()
		for len(simulator.Requests()) == 0 && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
	}()
	var out strings.Builder
	root := newRoot()
	root.SetArgs([]string{"orders", "import", writeOrders(t, chargesHeader+"1,alipay,OLD001,5800,CNY,paid,\n")})
	root.SetOut(&out)
	require.ErrorIs(t, root.ExecuteContext(ctx), context.Canceled)
	require.Equal(t, "Imported 0 of 1 row.\n", out.String())
}

func TestOrdersImportReadsSavedFiles(t *testing.T) {
	db, simulator := prepareImport(t)
	for _, number := range []string{"OLD001", "OLD002"} {
		_, err := simulator.Pay(pspsim.Payment{Provider: "alipay", OutTradeNo: number, Amount: 5800, Currency: "CNY"})
		require.NoError(t, err)
	}
	for _, number := range []string{"R1", "R2"} {
		refund := pspsim.Refund{Provider: "alipay", OutTradeNo: "OLD002", RefundNo: number, Amount: 100}
		require.NoError(t, simulator.GiveBack(refund))
	}
	importFile := func(content string) (string, int) {
		var out strings.Builder
		root := newRoot()
		root.SetArgs([]string{"orders", "import", writeOrders(t, content)})
		root.SetOut(&out)
		if err := root.ExecuteContext(t.Context()); err != nil {
			code, _ := exitCode(err)
			return out.String() + err.Error(), code
		}
		return out.String(), 0
	}
	const rows = "1,alipay,OLD001,5800,CNY,paid,\n2,Alipay,OLD002,5800,cny,,R1 R2\n"
	const plain = chargesHeader + rows
	for name, content := range map[string]string{
		"plain":      plain,
		"semicolons": strings.ReplaceAll(plain, ",", ";"),
		"tabs":       strings.ReplaceAll(plain, ",", "\t"),
		"title":      "Charges, 2026\n\n" + plain,
		"empty rows": chargesHeader + "\n,,,,,,\n" + rows + "\n,,,,,,\n",
		"windows":    "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"appended": chargesHeader + "1,alipay,OLD001,5800,CNY\n" +
			"Note,Refunds,Status,Currency,Amount,Number,Provider,Order ID\n\"a, b\",R1 R2,,CNY,5800,OLD002,alipay,2",
	} {
		out, code := importFile(content)
		require.Equal(t, "Imported 2 of 2 rows.\n", out, name)
		require.Zero(t, code)
	}
	for content, cause := range map[string]string{
		strings.Replace(plain, "refunds", "refund", 1):           "no CSV header has all the columns",
		plain + "2.02612E+15,alipay,OLD003,5800,CNY,unpaid,\n":   "a spreadsheet has rounded the ID 2.02612E+15",
		plain + "3,alipay,202612010001234000000,1,CNY,unpaid,\n": "a spreadsheet has rounded IDs",
		plain + "3,alipay,OLD003,5,800,CNY,unpaid,R1\n":          "line 4 has more cells than the header",
	} {
		out, code := importFile(content)
		require.Contains(t, out, cause)
		require.NotContains(t, out, "Imported")
		require.Equal(t, exitFailed, code)
	}

	// The first query is refused, and repeated after a pause.
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "rate_limit"}))
	out, code := importFile(plain + `3,alipay,OLD003,58.00,CNY,,
4,alipay,OLD004,5800,CNY,,
5,alipay,OLD001,5800,CNY,,
6,paypal,OLD006,5800,CNY,,
7,stripe,ch_7,5800,USD,,
1,alipay,OLD008,99,CNY,unpaid,
,alipay,OLD009,5800,CNY,,
`)
	require.Equal(t, `line 4, order 3: amount "58.00" must be minor units, in digits only: 10.00 CNY is 1000
line 5, order 4: the provider has no payment under this number: correct the number, or give the status unpaid
line 6, order 5: this number belongs to another order
line 7, order 6: provider must be one of 2c2p, alipay, stripe, wechat
line 8, order 7: number must be the ID of a PaymentIntent, which starts with pi_
line 9, order 1: the order exists with another amount or currency
line 10, order : order_id and number must each have 1 to 64 printable ASCII characters
Imported 2 of 9 rows.
exit code 2`, out)
	require.Equal(t, exitFound, code)
	var stored string
	require.NoError(t, db.Conn(t).QueryRow(t.Context(),
		"SELECT string_agg(concat_ws(' ', order_id, amount, refunded), ', ' ORDER BY order_id) FROM payments.orders",
	).Scan(&stored))
	require.Equal(t, "1 5800 0, 2 5800 200", stored)
}
