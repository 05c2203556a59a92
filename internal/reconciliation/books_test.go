package reconciliation_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// noon is a moment that is on one day at every provider.
var noon = time.Date(2026, 12, 18, 6, 0, 0, 0, time.UTC)

// shop is a merchant whose payments are at the simulated providers and, as a rule, in
// the database.
type shop struct {
	t         *testing.T
	db        *pgtest.DB
	conn      *pgx.Conn
	simulator *pspsim.Simulator
	address   string
	providers map[string]psp.Statements
	books     *reconciliation.Books
	rows      [][]any
	made      int
}

func openShop(t *testing.T) *shop {
	t.Helper()
	keys, err := pspsim.SharedKeys()
	require.NoError(t, err)
	s := &shop{t: t, db: pgtest.New(t), simulator: pspsim.New(pspsim.Options{Keys: keys, Quiet: true}), providers: map[string]psp.Statements{}}
	server := httptest.NewServer(s.simulator.Handler())
	t.Cleanup(func() { s.simulator.Close(); server.Close() })
	s.address, s.conn = server.URL, s.db.Conn(t)
	configured, err := providers.Configured(keys.Configure(server.URL, server.URL), nil)
	require.NoError(t, err)
	for _, provider := range configured {
		if source, ok := provider.(psp.Statements); ok {
			s.providers[provider.Name()] = source
		}
	}
	terms, err := reconciliation.ParseTerms("alipay=0.6%, wechat=0.6%, stripe=3%, 2c2p=3.21%")
	require.NoError(t, err)
	s.books = &reconciliation.Books{DB: s.db.AppConn(t), Prefix: "tea", Terms: terms}
	return s
}

var currencies = map[string]string{"alipay": "CNY", "wechat": "CNY", "stripe": "USD", "2c2p": "THB"}

// pays makes a payment at a provider, and has payonce know it, unless it is told not to.
func (s *shop) pays(provider, number string, amount int64, at time.Time, known bool) (chargeID string) {
	s.t.Helper()
	s.made++
	chargeID = fmt.Sprintf("ch_%032x", s.made)
	currency := currencies[provider]
	tradeNo, err := s.simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: number, Amount: amount, Currency: currency, Mark: chargeID, At: at})
	require.NoError(s.t, err)
	if known {
		if provider == "stripe" {
			number = chargeID
		}
		s.stores(chargeID, "charge", chargeID, "", provider, number, amount, currency, tradeNo, at)
	}
	return chargeID
}

func (s *shop) stores(id, kind, order, of, provider, number string, amount int64, currency, tradeNo string, at time.Time) {
	var charge any
	if of != "" {
		charge = of
	}
	s.rows = append(s.rows, []any{id, "order-" + order, "tea", "", 0, provider, amount, currency, "succeeded", tradeNo, at, at, kind, charge, number})
}

// commits writes what payonce knows.
func (s *shop) commits() {
	s.t.Helper()
	_, err := s.conn.Exec(s.t.Context(), "CREATE TEMPORARY TABLE IF NOT EXISTS known (LIKE payments.movements INCLUDING DEFAULTS)")
	require.NoError(s.t, err)
	_, err = s.conn.CopyFrom(s.t.Context(), pgx.Identifier{"known"}, []string{
		"movement_id", "order_id", "merchant", "idempotency_key", "fence", "provider", "amount", "currency", "status", "trade_no",
		"created_at", "updated_at", "kind", "of_id", "number",
	}, pgx.CopyFromRows(s.rows))
	require.NoError(s.t, err)
	_, err = s.conn.Exec(s.t.Context(), `
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
SELECT order_id, merchant, amount, currency, 'paid', movement_id, created_at, updated_at FROM known WHERE kind = 'charge';
INSERT INTO payments.movements SELECT * FROM known;
TRUNCATE known`)
	require.NoError(s.t, err)
	s.rows = nil
}

// download is the file of a provider's day.
func (s *shop) download(provider, report string, day time.Time) []byte {
	s.t.Helper()
	var file bytes.Buffer
	if source := s.providers[provider]; source != nil {
		require.NoError(s.t, source.Statement(s.t.Context(), report, day, &file))
		return file.Bytes()
	}
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.address+"/statements/2c2p/"+day.Format(time.DateOnly)+"/THB", nil)
	require.NoError(s.t, err)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(s.t, err)
	defer func() { _ = answer.Body.Close() }()
	_, err = io.Copy(&file, answer.Body)
	require.NoError(s.t, err)
	return file.Bytes()
}

func (s *shop) imports(file []byte, day time.Time) statements.Statement {
	s.t.Helper()
	statement, err := s.books.Import(s.t.Context(), bytes.NewReader(file), int64(len(file)), day)
	require.NoError(s.t, err)
	return statement
}

// open lists the open cases.
func (s *shop) open() []string {
	s.t.Helper()
	rows, err := s.conn.Query(s.t.Context(), `
SELECT concat_ws(' ', kind, detail ->> 'provider', detail ->> 'number', detail ->> 'amount', detail ->> 'known')
  FROM payments.cases WHERE resolved_at IS NULL ORDER BY 1`)
	require.NoError(s.t, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.t, err)
	return found
}

// reports are the files that list payments.
var reports = map[string]string{"alipay": "trade", "wechat": "tradebill", "stripe": "balance_transactions", "2c2p": ""}

// importsDays reads a few days of all providers.
func (s *shop) importsDays(from, days int) {
	s.t.Helper()
	for provider, report := range reports {
		for i := from; i < from+days; i++ {
			day := noon.AddDate(0, 0, i)
			s.imports(s.download(provider, report, day), day.Truncate(24*time.Hour))
		}
	}
}

// plant makes a payment of which a provider and payonce disagree, and tells the case.
func (s *shop) plant(provider, number, difference string) string {
	s.t.Helper()
	s.pays(provider, number, 10_000, noon, difference != "unknown")
	differ := func() {
		require.NoError(s.t, s.simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: number, Difference: difference}))
	}
	chargeID := fmt.Sprintf("ch_%032x", s.made)
	named := number
	if provider == "stripe" {
		named = chargeID
	}
	told := func(kind, amount, known string) string {
		return strings.Join([]string{kind, provider, named, amount, known}, " ")
	}
	switch difference {
	case "unknown":
		return told("unknown_payment", "10000", "0")
	case "missing":
		differ()
		return told("missing_payment", "0", "10000")
	case "amount":
		differ()
		return told("other_amount", "10100", "10000")
	case "fee":
		differ()
		return told("unexpected_fee", "10000", "10000")
	case "refunded":
		differ()
		return told("unknown_refund", "-5000", "0")
	case "disputed":
		differ()
		return told("disputed", "-10000", "0")
	case "refund_missing":
		s.refunds(provider, number, chargeID, 400)
		differ()
		named = ""
		return strings.Replace(told("missing_refund", "0", "-400"), "  ", " ", 1)
	case "twice":
		s.made++
		named += "x7k2p9"
		mark := psp.Mark{ChargeID: fmt.Sprintf("ch_%032x", s.made), OrderID: "order-" + chargeID}.String()
		_, err := s.simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: named, Amount: 10_000, Currency: "CNY", Mark: mark, At: noon})
		require.NoError(s.t, err)
		return told("paid_twice", "10000", "0")
	}
	s.t.Fatal(difference)
	return ""
}

// refunds gives money back that payonce knows of.
func (s *shop) refunds(provider, number, chargeID string, amount int64) {
	s.t.Helper()
	refundNo := "rf-" + chargeID
	require.NoError(s.t, s.simulator.GiveBack(pspsim.Refund{Provider: provider, OutTradeNo: number, RefundNo: refundNo, Amount: amount}))
	s.stores(refundNo, "refund", chargeID, chargeID, provider, refundNo, amount, currencies[provider], "", noon)
}

// A day with many payments, refunds and disputes has a case for each difference and
// no other, and what the cases name is what the sums differ by (FF-49).
func TestDay(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for provider := range reports {
		for i := range 2500 {
			number := fmt.Sprintf("tea%dx%d", i, i)
			chargeID := s.pays(provider, number, int64(1000+i), noon.Add(time.Duration(i)*time.Second), true)
			if i%20 == 0 {
				s.refunds(provider, number, chargeID, 300)
			}
			if i < 5 && provider == "stripe" {
				require.NoError(t, s.simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: number, Difference: "disputed"}))
				s.stores("dp_"+chargeID, "dispute", chargeID, chargeID, provider, "dp"+chargeID, int64(1000+i), "USD", "", noon)
			}
		}
	}
	var planted []string
	for i, difference := range strings.Fields("unknown missing amount fee refunded refund_missing unknown missing amount fee refunded refund_missing") {
		planted = append(planted, s.plant([]string{"alipay", "wechat", "stripe", "2c2p"}[i%4], fmt.Sprintf("teaplanted%d", i), difference))
	}
	planted = append(planted, s.plant("wechat", "teatwice1", "twice"), s.plant("wechat", "teatwice2", "twice"))
	for i, provider := range []string{"stripe", "2c2p", "stripe", "2c2p", "stripe", "2c2p"} {
		planted = append(planted, s.plant(provider, fmt.Sprintf("teadisputed%d", i), "disputed"))
	}
	// Those settle themselves: booked a day later, and another program's.
	for provider := range reports {
		s.pays(provider, "tealate", 700, noon, true)
		require.NoError(t, s.simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: "tealate", Difference: "late"}))
		_, err := s.simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: "coffee1", Amount: 900, Currency: currencies[provider], At: noon})
		require.NoError(t, err)
	}
	s.commits()
	s.pass("96h")
	s.importsDays(0, 2)
	slices.Sort(planted)
	require.Len(t, planted, 20)
	require.Equal(t, planted, s.open())

	s.addsUp()
	first := s.sums()
	s.importsDays(0, 2)
	require.Equal(t, first, s.sums(), "what is read again changes nothing")
	require.Equal(t, planted, s.open())
}

// addsUp holds the sums against what the providers' ledger and the database have, and
// what differs against the lines that are named.
func (s *shop) addsUp() {
	s.t.Helper()
	read := reconciliation.Books{DB: s.conn}
	days, err := read.Days(s.t.Context(), noon, noon.AddDate(0, 0, 1))
	require.NoError(s.t, err)
	differences, err := read.Differences(s.t.Context(), noon, noon.AddDate(0, 0, 1))
	require.NoError(s.t, err)
	there, here, named := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, day := range days {
		there[day.Provider+day.Currency] += day.Payments.Amount + day.Refunds.Amount + day.Others.Amount
		here[day.Provider+day.Currency] += day.Payments.Amount + day.Refunds.Amount + day.Disputes.Amount - day.Difference
	}
	for _, d := range differences {
		named[d.Provider+d.Currency] += d.Amount - d.Known
		if d.Kind == "other_amount" || d.Kind == "missing_payment" || d.Kind == "missing_refund" { // the ledger has what the statement has not
			there[d.Provider+d.Currency] -= d.Amount - d.Known
		}
	}
	ledger := map[string]int64{}
	for _, entry := range s.simulator.Ledger() {
		sign := map[string]int64{"charge": 1, "refund": -1}[entry.Kind]
		ledger[entry.Provider+entry.Currency] += sign * entry.Amount
	}
	require.Equal(s.t, ledger, there)
	rows, err := s.conn.Query(s.t.Context(), `
SELECT provider || currency, sum(CASE kind WHEN 'charge' THEN amount ELSE -amount END)::bigint FROM payments.movements GROUP BY 1`)
	require.NoError(s.t, err)
	known := map[string]int64{}
	var of string
	var sum int64
	_, err = pgx.ForEachRow(rows, []any{&of, &sum}, func() error { known[of] = sum; return nil })
	require.NoError(s.t, err)
	require.Equal(s.t, known, here)
	for _, day := range days {
		named[day.Provider+day.Currency] -= day.Difference
	}
	for of, left := range named {
		require.Zero(s.t, left, of)
	}
}

// sums are those of the database.
func (s *shop) sums() []string {
	s.t.Helper()
	rows, err := s.conn.Query(s.t.Context(), "SELECT concat_ws(' ', s.*) FROM payments.statement_day('2026-12-18', '2026-12-20') AS s")
	require.NoError(s.t, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.t, err)
	return found
}

func (s *shop) pass(time string) {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.address+"/clock", strings.NewReader(`{"pass":"`+time+`"}`))
	require.NoError(s.t, err)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(s.t, err)
	require.NoError(s.t, answer.Body.Close())
}
