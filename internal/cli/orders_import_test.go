package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

const chargesHeader = "order_id,provider,number,amount,currency,status,refunds\n"

// oldShop is a new database, and a simulator at which another system has taken payments.
type oldShop struct {
	t         *testing.T
	db        *pgtest.DB
	conn      *pgx.Conn
	simulator *pspsim.Simulator
	// calls counts the calls to the providers. onCall, if set, runs before each, and gets its number.
	calls  atomic.Int64
	onCall func(number int64)
}

// prepareImport also configures the environment for the shop.
func prepareImport(t *testing.T) *oldShop {
	t.Helper()
	s := &oldShop{t: t, db: pgtest.New(t)}
	s.conn = s.db.Conn(t)
	require.NoError(t, apikeys.Store(t.Context(), s.conn, "sk_test_shop", devMerchant, devKeyLabel))
	s.simulator, _ = psptest.Simulate(t, pspsim.Options{Quiet: true})
	handler := s.simulator.Handler()
	served := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if number := s.calls.Add(1); s.onCall != nil {
			s.onCall(number)
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(served.Close)
	for name, value := range psptest.Keys(t).Environment(served.URL, served.URL) {
		t.Setenv(name, value)
	}
	t.Setenv("PAYONCE_DATABASE_URL", s.db.URL)
	return s
}

// sell makes a payment of 58.00 a week ago, and returns its row.
func (s *oldShop) sell(order, provider, number string) string {
	_, err := s.simulator.Pay(pspsim.Payment{
		Provider: provider, OutTradeNo: number, Amount: 5800, Currency: "CNY", At: time.Now().AddDate(0, 0, -7),
	})
	require.NoError(s.t, err)
	return fmt.Sprintf("%s,%s,%s,5800,CNY,paid,\n", order, provider, number)
}

func (s *oldShop) sellMany(provider string, count int) (rows string) {
	for i := range count {
		rows += s.sell(fmt.Sprint(i), provider, fmt.Sprintf("OLD%03d", i))
	}
	return rows
}

// importUntil returns the standard output, followed by the error's message, and the exit code.
func (s *oldShop) importUntil(ctx context.Context, rows string, flags ...string) (string, int) {
	var out strings.Builder
	root := newRoot() //nolint:contextcheck // ExecuteContext passes it
	root.SetArgs(append([]string{"orders", "import", writeOrders(s.t, chargesHeader+rows)}, flags...))
	root.SetOut(&out)
	root.SetErr(s.t.Output())
	err := root.ExecuteContext(ctx)
	if err == nil {
		return out.String(), 0
	}
	code, isSilent := exitCode(err)
	if !isSilent {
		out.WriteString(err.Error())
	}
	return out.String(), code
}

func (s *oldShop) importRows(rows string, flags ...string) (string, int) {
	return s.importUntil(s.t.Context(), rows, flags...)
}

func (s *oldShop) listOrders() string {
	return one(s.t, s.conn, `SELECT coalesce(string_agg(concat_ws(' ', order_id, amount, refunded), ', '
		ORDER BY order_id), '') FROM payments.orders`)
}

// dump returns the rows of all payment tables.
func (s *oldShop) dump() string {
	return one(s.t, s.conn, `SELECT string_agg(
		query_to_xml(format('SELECT t::text FROM payments.%I AS t ORDER BY 1', tablename), false, false, '')::text,
		'' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'payments'`)
}

func TestDryRunPrintsWhatTheImportPrints(t *testing.T) {
	s := prepareImport(t)
	// The first order's rows are far apart, and its duplicate was refunded. The second order was paid twice.
	rows := strings.Replace(s.sell("1", "wechat", "OLD001"), "paid,", "paid,REF001", 1) +
		s.sell("2", "alipay", "OLD002") + `3,alipay,OLD003,5800,CNY,,
4,paypal,OLD004,5800,CNY,,
,alipay,OLD005,5800,CNY,,
6,alipay,OLD006,9900,CNY,unpaid,
` + s.sell("2", "wechat", "OLD007") + s.sell("1", "alipay", "OLD008")
	refund := pspsim.Refund{Provider: "wechat", OutTradeNo: "OLD001", RefundNo: "REF001", Amount: 5800}
	require.NoError(t, s.simulator.GiveBack(refund))
	database, trades := s.dump(), s.simulator.Trades()

	rehearsed, code := s.importRows(rows, "--dry-run")
	require.Equal(t, exitFound, code)
	require.Equal(t, database, s.dump())
	require.Equal(t, trades, s.simulator.Trades())
	require.Equal(t, `order 2 needs review: second_payment
line 4, order 3: the provider has no payment under this number: correct the number, or give the status unpaid
line 5, order 4: provider must be one of 2c2p, alipay, stripe, wechat
line 6, order : order_id must have 1 to 64 printable ASCII characters
Orders: 2 paid, 1 processing. Open charges: 1.
CNY: 232.00 paid, 58.00 returned, 58.00 owed to buyers.
CNY: 99.00 unpaid in open charges.
Imported 5 of 8 rows.
`, rehearsed)
	for range 2 {
		imported, code := s.importRows(rows)
		require.Equal(t, exitFound, code)
		require.Equal(t, rehearsed, imported)
		require.Equal(t, "1 5800 0, 2 5800 0, 6 9900 0", s.listOrders())
	}
}

// An imported order is older than the development key.
func TestDevRestartsAfterAnImport(t *testing.T) {
	s := prepareImport(t)
	s.importRows(s.sell("1", "alipay", "OLD001"))
	require.Equal(t, "1 5800 0", s.listOrders())
	found, err := findRealData(t.Context(), s.conn)
	require.NoError(t, err)
	require.Empty(t, found)
}

func TestFileInDoubtStoresNothing(t *testing.T) {
	s := prepareImport(t)
	inFen, inYuan := s.sell("1", "wechat", "OLD001"), strings.Replace(s.sell("2", "alipay", "OLD002"), "5800", "58", 1)
	for rows, cause := range map[string]string{
		inFen + "3,alipay,OLD003,58,CNY,unpaid,\n4,alipay,OLD004,58,CNY,paid,\n" + inYuan: "line 5 has the amount 58, " +
			"and the provider reports ¥58.00: write all amounts as minor units",
		inFen + "3,alipay,OLD003,58.50,CNY,unpaid,\n":  `line 3 has the amount "58.50"`,
		inFen + "3.0,alipay,OLD003,5800,CNY,unpaid,\n": "line 3 has the ID 3.0",
		inFen + "3,wechat,OLD001,5800,CNY,paid,\n":     `the number OLD001 is under the order "1" (line 2) and the order "3"`,
	} {
		out, code := s.importRows(rows)
		require.Equal(t, exitFailed, code)
		require.Regexp(t, "^nothing was stored: ", out)
		require.Contains(t, out, cause)
		require.Empty(t, s.listOrders())
	}

	// Any other wrong amount says nothing about the other rows.
	out, code := s.importRows(inFen + "2,alipay,OLD002,5900,CNY,paid,\n")
	require.Equal(t, exitFound, code, out)
	require.Equal(t, "1 5800 0", s.listOrders())
}

// WeChat Pay takes 50 calls a second, so 10 must overlap if each takes 200 ms.
func TestImportOverlapsASecondOfCalls(t *testing.T) {
	s := prepareImport(t)
	const rate, samples = 50, 1
	rows := s.sellMany("wechat", rate+5)
	full, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var storedBeforeNext atomic.Value
	s.onCall = func(number int64) {
		switch {
		case number == samples+rate:
			stop()
		case number == samples+rate+1:
			storedBeforeNext.Store(s.listOrders()) //nolint:contextcheck // The query outlives the gate.
		case number > samples:
			<-full.Done()
		}
	}
	out, code := s.importRows(rows)
	require.Zero(t, code, out)
	require.ErrorIs(t, full.Err(), context.Canceled)
	require.NotEmpty(t, storedBeforeNext.Load(), "a further order waits until one has ended")
	require.EqualValues(t, samples+rate+5, s.calls.Load())
}

func TestStoppedImportContinuesAndFinishedOneAsksAgain(t *testing.T) {
	s := prepareImport(t)
	const orders, samples = 70, 1
	rows := s.sellMany("wechat", orders)
	const whole = "Orders: 70 paid. Open charges: 0.\nCNY: 4060.00 paid, 0.00 returned, 0.00 owed to buyers.\n" +
		"Imported 70 of 70 rows.\n"
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	s.onCall = func(number int64) {
		if number > samples {
			stop()
		}
	}
	out, code := s.importUntil(ctx, rows)
	require.Equal(t, exitFailed, code)
	stored := s.calls.Load() - samples
	require.Less(t, stored, int64(orders))
	require.Contains(t, out, fmt.Sprintf("Imported %d of 70 rows.\n", stored))
	require.NotContains(t, out, "line", "an interrupted row has not failed")

	// An order whose import is undone meanwhile is imported again.
	out, code = command(t, "", "orders", "undo-import", "0", "--reason", "test", "--yes")
	require.Zero(t, code, out)
	out, code = s.importRows(rows)
	require.Zero(t, code)
	require.Equal(t, whole, out)
	require.EqualValues(t, samples+orders+1, s.calls.Swap(0))

	out, _ = s.importRows(rows)
	require.Equal(t, whole, out)
	require.EqualValues(t, samples+orders, s.calls.Load())
}

// Like a continued import, one in yen checks no samples first, so a second's orders start together.
func TestImportReadsTheInstallationIDOnce(t *testing.T) {
	s := prepareImport(t)
	t.Setenv("PAYONCE_DATABASE_URL", s.db.URL+"&track_functions=pl")
	var rows string
	for i := range 40 {
		rows += fmt.Sprintf("%d,alipay,OLD%03[1]d,5800,JPY,unpaid,\n", i)
	}
	countCalls := func(function string) string {
		return one(t, s.conn, "SELECT coalesce(pg_stat_get_function_calls('payments."+function+"'::regproc), 0)::text")
	}
	out, code := s.importRows(rows)
	require.Zero(t, code, out)
	// A session reports its statistics when it ends.
	require.Eventually(t, func() bool { return countCalls("import_order") == "40" }, time.Minute, 50*time.Millisecond)
	require.Equal(t, "1", countCalls("get_installation"))
}

func TestUndoImport(t *testing.T) {
	s := prepareImport(t)
	row := s.sell("1O01", "alipay", "OLD001")
	corrected := strings.Replace(row, "1O01", "1001", 1)
	undo := func(typed, order string, flags ...string) (string, int) {
		return command(t, typed, append([]string{"orders", "undo-import", order, "--reason", "a typo"}, flags...)...)
	}
	clean, _ := s.importRows(corrected, "--dry-run")
	s.importRows(row)
	out, code := s.importRows(corrected)
	require.Equal(t, exitFound, code)
	require.Contains(t, out, "payonce orders undo-import")

	out, code = undo("no\n", "1O01")
	require.Equal(t, exitRefused, code)
	require.Contains(t, out, "Confirm that the shop has shipped nothing under this ID")
	require.Equal(t, "1O01 5800 0", s.listOrders())
	out, code = undo("yes\n", "1O01", "--actor", "mei")
	require.Zero(t, code, out)
	require.Contains(t, out, "undid the import of order 1O01, which had 1 charge")
	require.Contains(t, one(t, s.conn, "SELECT string_agg(j::text, '') FROM payments.journal AS j"), "a typo")
	out, _ = s.importRows(corrected)
	require.Equal(t, clean, out)
	require.Equal(t, "1001 5800 0", s.listOrders())

	out, code = command(t, "", "orders", "refuse", "1001", "--reason", "sold out", "--yes")
	require.Zero(t, code, out)
	out, code = undo("", "1001", "--yes", "--json")
	require.Equal(t, exitRefused, code)
	require.JSONEq(t, `{"merchant": "dev", "order_id": "1001", "outcome": "touched", "charges": 0}`, out)
}

func TestImportListsAnOrderThatItCannotRepair(t *testing.T) {
	s := prepareImport(t)
	refunded := strings.Replace(s.sell("1", "alipay", "OLD001"), "paid,", "paid,REF001", 1)
	refund := pspsim.Refund{Provider: "alipay", OutTradeNo: "OLD001", RefundNo: "REF001", Amount: 800}
	require.NoError(t, s.simulator.GiveBack(refund))
	s.importRows(refunded)
	out, code := command(t, "", "orders", "refuse", "1", "--reason", "sold out", "--yes")
	require.Zero(t, code, out)

	out, code = s.importRows(refunded + s.sell("1", "wechat", "OLD002"))
	require.Equal(t, exitFound, code, out)
	require.Contains(t, out, "order 1 needs review: another of its payments has more money left")
	require.Contains(t, out, "Imported 2 of 2 rows.")
}
