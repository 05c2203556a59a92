package reconciliation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

// lines turns the entries of a file into rows, a batch at a time.
type lines struct {
	*Books
	batch *lineBatch
	seen  map[time.Time]bool
	// equal counts the lines that have nothing of their own to tell them apart.
	equal map[[16]byte]int
}

func newLines(b *Books) *lines {
	return &lines{Books: b, batch: &lineBatch{}, seen: map[time.Time]bool{}, equal: map[[16]byte]int{}}
}

func (l *lines) days() []time.Time {
	var days []time.Time
	for day := range l.seen {
		days = append(days, day)
	}
	return days
}

func (l *lines) next() *lineBatch {
	full := l.batch
	l.batch = &lineBatch{}
	return full
}

// lineBatch has the columns of some lines.
type lineBatch struct {
	provider                                               string
	days                                                   []time.Time
	ids                                                    [][16]byte
	kinds                                                  []string
	ats                                                    []time.Time
	numbers, tradeNos, refundNos, orderIDs, currencies, in []string
	ours, overcharged                                      []bool
	amounts, fees                                          []int64
}

// add takes an entry. Of a file with the changes of a balance only what no other
// file has is of interest.
func (l *lines) add(e statements.Entry) error {
	year, month, date := e.At.Date()
	day := time.Date(year, month, date, 0, 0, 0, 0, time.UTC)
	l.seen[day] = true
	if e.Funds && e.Kind != statements.Payout && e.Kind != statements.Other && (e.Kind != statements.Fee || e.Number != "") {
		return nil
	}
	amount, err := e.Amount.Minor(e.Currency)
	if err != nil {
		return fmt.Errorf("line %d: %w", e.Line, err)
	}
	number, orderID, ours := l.named(e)
	b := l.batch
	b.provider = e.Provider
	b.days = append(b.days, day)
	b.ids = append(b.ids, l.id(e))
	b.kinds = append(b.kinds, string(e.Kind))
	b.ats = append(b.ats, e.At)
	b.numbers = append(b.numbers, number)
	b.tradeNos = append(b.tradeNos, e.TradeNo)
	b.refundNos = append(b.refundNos, e.RefundNo)
	b.orderIDs = append(b.orderIDs, orderID)
	b.ours = append(b.ours, ours)
	b.currencies = append(b.currencies, e.Currency)
	b.amounts = append(b.amounts, amount)
	b.fees = append(b.fees, int64(e.Fee))
	b.in = append(b.in, e.FeeCurrency)
	b.overcharged = append(b.overcharged, e.Kind == statements.Payment && l.Terms.exceeded(e))
	return nil
}

// named tells what payonce calls a payment, as far as the line shows it, and whether
// the line shows that payonce made it.
func (l *lines) named(e statements.Entry) (number, orderID string, ours bool) {
	mark := psp.ParseMark(e.Mark)
	if e.Provider == "stripe" { // which has the order's id, and the charge's for a number
		return cmp.Or(mark.ChargeID, e.Number), e.Number, mark.ChargeID != ""
	}
	unprefixed, prefixed := strings.CutPrefix(e.Number, l.Prefix)
	return e.Number, cmp.Or(mark.OrderID, unprefixed), mark.ChargeID != "" || l.Prefix != "" && prefixed
}

// id follows from what a line says, but for its time, of which a spreadsheet drops
// the seconds.
func (l *lines) id(e statements.Entry) [16]byte {
	hash := func(nth int) (id [16]byte) {
		h := sha256.New()
		for _, part := range []string{
			e.Provider, string(e.Kind), e.TradeNo, e.Number, e.RefundNo, e.ID, strconv.FormatInt(int64(e.Amount), 10), strconv.Itoa(nth),
		} {
			_, _ = h.Write([]byte(part + "\x00"))
		}
		copy(id[:], h.Sum(nil))
		return id
	}
	id := hash(0)
	if e.Kind == statements.Payment && e.TradeNo != "" || e.RefundNo != "" || e.ID != "" {
		return id
	}
	l.equal[id]++
	return hash(l.equal[id])
}

const addSQL = `SELECT payments.statement_add(p_provider => $1::text, p_day => $2::date[], p_line_id => $3::uuid[],
       p_kind => $4::text[], p_at => $5::timestamptz[], p_number => $6::text[], p_trade_no => $7::text[],
       p_refund_no => $8::text[], p_order_id => $9::text[], p_ours => $10::boolean[], p_currency => $11::text[],
       p_amount => $12::bigint[], p_fee => $13::bigint[], p_fee_in => $14::text[], p_overcharged => $15::boolean[])`

func (b *lineBatch) store(ctx context.Context, tx pgx.Tx) error {
	if len(b.ids) == 0 {
		return nil
	}
	_, err := tx.Exec(ctx, addSQL, b.provider, b.days, b.ids, b.kinds, b.ats, b.numbers, b.tradeNos, b.refundNos, b.orderIDs, b.ours,
		b.currencies, b.amounts, b.fees, b.in, b.overcharged)
	if err != nil {
		return fmt.Errorf("store lines of the statement: %w", err)
	}
	return nil
}
