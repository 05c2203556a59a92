// Package statementtest sets up payments, at the simulated providers and in a database, for
// tests of statement reconciliation.
package statementtest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// Noon is a moment that falls on the same date in every provider's time zone.
var Noon = time.Date(2025, 11, 18, 6, 0, 0, 0, time.UTC)

// Shop is a merchant whose payments exist at the simulated providers and usually also in
// the database.
type Shop struct {
	T *testing.T
	// Conn connects as the owner of the schemas.
	Conn      *pgx.Conn
	Simulator *pspsim.Simulator
	// Books connects with the server's role, and Owner as the owner of the schemas.
	Books, Owner *reconciliation.Books
	// Rows are the movements that the next Commit writes.
	Rows [][]any
	made int
}

// NewShop starts a simulator for a shop whose references begin with "tea".
func NewShop(t *testing.T, db *pgtest.DB) *Shop {
	t.Helper()
	keys := psptest.Keys(t)
	simulator, server := psptest.Simulate(t, pspsim.Options{Quiet: true})
	s := &Shop{T: t, Conn: db.Conn(t), Simulator: simulator}
	configured, err := providers.Configured(keys.Configure(server.URL, server.URL), nil)
	require.NoError(t, err)
	terms, err := reconciliation.ParseTerms("alipay=0.6%, wechat=0.6%, stripe=3%, 2c2p=3.21%")
	require.NoError(t, err)
	s.Books = &reconciliation.Books{DB: db.AppConn(t), Providers: configured, Prefix: "tea", Terms: terms}
	s.Owner = &reconciliation.Books{DB: s.Conn}
	return s
}

// Exec runs SQL as the owner.
func (s *Shop) Exec(sql string, args ...any) {
	s.T.Helper()
	_, err := s.Conn.Exec(s.T.Context(), sql, args...)
	require.NoError(s.T, err)
}

// Query runs a query with one text column and returns its values.
func (s *Shop) Query(sql string, args ...any) []string {
	s.T.Helper()
	rows, err := s.Conn.Query(s.T.Context(), sql, args...)
	require.NoError(s.T, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.T, err)
	return found
}

// Differ plants a discrepancy in the statement line of a payment.
func (s *Shop) Differ(provider, number, difference string) {
	s.T.Helper()
	require.NoError(s.T, s.Simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: number, Difference: difference}))
}

// Fetch downloads and imports the statements of a day.
func (s *Shop) Fetch(day time.Time) {
	s.T.Helper()
	done, err := s.Books.Fetch(s.T.Context(), s.Books.Providers, day)
	require.NoError(s.T, err)
	for _, f := range done {
		require.NoError(s.T, f.Err, f.Provider)
	}
}

// Currencies has the currency of each simulated provider.
var Currencies = map[string]string{"alipay": "CNY", "wechat": "CNY", "stripe": "USD", "2c2p": "THB"}

// Pay makes a payment at a provider. If the argument "known" is true, it also adds the payment to Rows, so that Commit
// stores it in payonce's database.
func (s *Shop) Pay(provider, number string, amount int64, at time.Time, known bool) (chargeID string) {
	s.T.Helper()
	s.made++
	chargeID = fmt.Sprintf("ch_%032x", s.made)
	currency := Currencies[provider]
	tradeNo, err := s.Simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: number, Amount: amount, Currency: currency, Mark: chargeID, At: at})
	require.NoError(s.T, err)
	if known {
		if provider == "stripe" {
			number = chargeID
		}
		s.Record(chargeID, "charge", chargeID, "", provider, number, amount, currency, tradeNo, at)
	}
	return chargeID
}

// Record adds a successful movement to Rows.
func (s *Shop) Record(id, kind, order, of, provider, number string, amount int64, currency, tradeNo string, at time.Time) {
	var charge any
	if of != "" {
		charge = of
	}
	s.Rows = append(s.Rows, []any{id, "order-" + order, "tea", id, 0, provider, amount, currency, "succeeded", tradeNo, at, at, kind, charge, number})
}

// Commit writes the recorded Rows to payonce's database. Each order gets its confirmation, or it would be held.
func (s *Shop) Commit() {
	s.T.Helper()
	_, err := s.Conn.Exec(s.T.Context(), "CREATE TEMPORARY TABLE IF NOT EXISTS known (LIKE payments.movements INCLUDING DEFAULTS)")
	require.NoError(s.T, err)
	_, err = s.Conn.CopyFrom(s.T.Context(), pgx.Identifier{"known"}, []string{
		"movement_id", "order_id", "merchant", "idempotency_key", "fence", "provider", "amount", "currency", "status", "trade_no",
		"created_at", "updated_at", "kind", "of_id", "number",
	}, pgx.CopyFromRows(s.Rows))
	require.NoError(s.T, err)
	_, err = s.Conn.Exec(s.T.Context(), `
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
SELECT order_id, merchant, amount, currency, 'paid', movement_id, created_at, updated_at FROM known WHERE kind = 'charge';
INSERT INTO payments.outbox (order_id, merchant, kind, created_at, due_at, delivered_at)
SELECT order_id, merchant, 'order_confirmation', updated_at, updated_at, updated_at FROM known WHERE kind = 'charge';
UPDATE known SET trade_no = nullif(trade_no, '');
INSERT INTO payments.movements SELECT * FROM known;
INSERT INTO payments.returns AS r (order_id, merchant, charge_id, provider, ordered_at, promised)
SELECT order_id, merchant, of_id, provider, min(created_at), sum(amount) FROM known WHERE kind = 'refund'
 GROUP BY order_id, merchant, of_id, provider
ON CONFLICT (order_id, merchant, charge_id) DO UPDATE SET promised = r.promised + excluded.promised;
TRUNCATE known`)
	require.NoError(s.T, err)
	s.Rows = nil
}

// Download returns the file that lists a provider's payments of a day.
func (s *Shop) Download(provider string, day time.Time) []byte {
	s.T.Helper()
	for _, p := range s.Books.Providers {
		if source, ok := p.(psp.Statements); ok && p.Name() == provider {
			var file bytes.Buffer
			require.NoError(s.T, source.Statement(s.T.Context(), source.StatementReports()[0], day, &file))
			return file.Bytes()
		}
	}
	return []byte(s.Simulator.Settlement(day.Format(time.DateOnly), Currencies[provider]))
}

// Import imports the statement file of a day. The day argument may be the zero time.
func (s *Shop) Import(file []byte, day time.Time) reconciliation.Imported {
	s.T.Helper()
	imported, err := s.Books.Import(s.T.Context(), bytes.NewReader(file), int64(len(file)), day)
	require.NoError(s.T, err)
	return imported
}

// OpenCases returns one line for each open case: its kind, provider and reference, the amount in the statement, and
// the amount in payonce.
func (s *Shop) OpenCases() []string {
	s.T.Helper()
	return s.Query(`
SELECT concat_ws(' ', kind, detail ->> 'provider', detail ->> 'number', detail ->> 'amount', detail ->> 'known')
  FROM payments.cases WHERE resolved_at IS NULL ORDER BY 1`)
}

// ImportDays imports all statements of consecutive days. The first day is `from` days after Noon.
func (s *Shop) ImportDays(from, days int) {
	s.T.Helper()
	for i := range days {
		day := Noon.AddDate(0, 0, from+i)
		s.Fetch(day)
		s.Import(s.Download("2c2p", day), day)
	}
}

// Plant makes a payment on which a provider's statement and payonce disagree, and returns
// the case that is expected for it.
func (s *Shop) Plant(provider, number, difference string) string {
	s.T.Helper()
	s.Pay(provider, number, 10_000, Noon, difference != "unknown")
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
		s.Differ(provider, number, difference)
		return told("missing_payment", "0", "10000")
	case "amount":
		s.Differ(provider, number, difference)
		return told("other_amount", "10100", "10000")
	case "fee":
		s.Differ(provider, number, difference)
		return told("unexpected_fee", "10000", "10000")
	case "refunded":
		s.Differ(provider, number, difference)
		return told("unknown_refund", "-5000", "0")
	case "disputed":
		s.Differ(provider, number, difference)
		return told("disputed", "-10000", "0")
	case "refund_missing":
		s.Refund(provider, number, chargeID, 400)
		s.Differ(provider, number, difference)
		named = ""
		return strings.Replace(told("missing_refund", "0", "-400"), "  ", " ", 1)
	case "twice":
		s.made++
		named += "x7k2p9"
		mark := psp.Mark{ChargeID: fmt.Sprintf("ch_%032x", s.made), OrderID: "order-" + chargeID}.String()
		_, err := s.Simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: named, Amount: 10_000, Currency: "CNY", Mark: mark, At: Noon})
		require.NoError(s.T, err)
		return told("paid_twice", "10000", "0")
	}
	s.T.Fatal(difference)
	return ""
}

// Refund makes a refund at the provider and adds it to Rows.
func (s *Shop) Refund(provider, number, chargeID string, amount int64) {
	s.T.Helper()
	refundNo := "rf-" + chargeID
	require.NoError(s.T, s.Simulator.GiveBack(pspsim.Refund{Provider: provider, OutTradeNo: number, RefundNo: refundNo, Amount: amount}))
	s.Record(refundNo, "refund", chargeID, chargeID, provider, refundNo, amount, Currencies[provider], "", Noon)
}
