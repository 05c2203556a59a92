package reconciliation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/statements"
)

const (
	// One database call stores batchLines lines, or fewer if their IDs total more than
	// batchText bytes.
	batchLines = 5000
	batchText  = 1 << 20
	// maxDays limits how many different days the lines of one file may cover.
	maxDays = 4000
)

// lineBatch holds a batch of lines as one array for each column, as payments.statement_store takes them.
type lineBatch struct {
	ImportID      int64         `sql:"p_import_id,bigint"`
	Provider      string        `sql:"p_provider,text"`
	Account       string        `sql:"p_account,text"`
	Day           []time.Time   `sql:"p_day,date[]"`
	LineID        []pgtype.UUID `sql:"p_line_id,uuid[]"`
	LineKey       []pgtype.UUID `sql:"p_line_key,uuid[]"`
	Kind          []string      `sql:"p_kind,text[]"`
	At            []time.Time   `sql:"p_at,timestamptz[]"`
	Number        []string      `sql:"p_number,text[]"`
	TradeNo       []string      `sql:"p_trade_no,text[]"`
	RefundNo      []string      `sql:"p_refund_no,text[]"`
	RefundTradeNo []pgtype.Text `sql:"p_refund_trade_no,text[]"`
	OrderID       []string      `sql:"p_order_id,text[]"`
	Mark          []pgtype.Text `sql:"p_mark,text[]"`
	Ours          []bool        `sql:"p_ours,boolean[]"`
	Detail        []int16       `sql:"p_detail,smallint[]"`
	Mirrored      []bool        `sql:"p_mirrored,boolean[]"`
	Repeated      []bool        `sql:"p_repeated,boolean[]"`
	Overcharged   []bool        `sql:"p_overcharged,boolean[]"`
	Currency      []string      `sql:"p_currency,text[]"`
	Amount        []int64       `sql:"p_amount,bigint[]"`
	Coupon        []int64       `sql:"p_coupon,bigint[]"`
	FeeIn         []string      `sql:"p_fee_in,text[]"`
	Settled       []int64       `sql:"p_settled,bigint[]"`
	Fee           []int64       `sql:"p_fee,bigint[]"`
	Tax           []int64       `sql:"p_tax,bigint[]"`
	Withheld      []int64       `sql:"p_withheld,bigint[]"`
	Balance       []pgtype.Int8 `sql:"p_balance,bigint[]"`
	AgreedFee     []pgtype.Int8 `sql:"p_agreed_fee,bigint[]"`
}

var storeLines = postgres.Named[lineBatch]("SELECT payments.statement_store(...)")

// lineWriter stores the entries of a file in batches. It stores one batch in the background while the next is being
// read.
type lineWriter struct {
	books    *Books
	tx       pgx.Tx
	importID int64
	count    uint64
	batch    lineBatch
	// text counts the bytes of the IDs in batch.
	text int
	// ownAccount is our merchant account. It is set only if the file may also have lines of other accounts.
	ownAccount string
	// storing receives the result of the batch that is being stored, if there is one.
	storing chan error
	days    map[time.Time]bool
	// seen counts how often each line has occurred in the file, by the 12-byte hash that identify computes.
	seen map[[12]byte]uint32
}

func checkDays(days int) error {
	if days > maxDays {
		return i18n.Errorf(i18n.Text{"the file has lines of more than %d days: split it", "文件涵盖的日期超过 %d 天：请拆分文件"}, maxDays)
	}
	return nil
}

func (w *lineWriter) add(ctx context.Context, e statements.Entry) error {
	if e.MissingColumns != nil {
		return i18n.Errorf(i18n.Text{"%w %w", "%w：%w"}, errUnmatchable, e.MissingColumns)
	}
	if err := checkDays(len(w.days)); err != nil {
		return err
	}
	key, repeated := w.identify(e)
	if w.ownAccount != "" && e.Account != "" && e.Account != w.ownAccount {
		// This line belongs to another merchant account. Clear its IDs, so that it cannot match one of our payments,
		// even if it has one of our references.
		e.Number, e.TradeNo, e.RefundNo, e.Mark, e.HasMark, repeated = "", "", "", "", true, false
	}
	// Copy the strings, because each one is a substring that would keep its whole line in
	// memory.
	for _, text := range []*string{&e.Number, &e.TradeNo, &e.RefundNo, &e.RefundTradeNo, &e.OrderID, &e.Mark, &e.Currency, &e.SettledCurrency} {
		*text = strings.Clone(*text)
		w.text += len(*text)
	}
	amount, errAmount := e.Amount.Minor(e.Currency)
	coupon, errCoupon := e.Coupon.Minor(e.Currency)
	settled, errSettled := e.Settled.Minor(e.SettledCurrency)
	balance, errBalance := e.Balance.Minor(e.SettledCurrency)
	if err := cmp.Or(errAmount, errCoupon, errSettled, errBalance); err != nil {
		return err
	}
	day, mark := statements.DayOf(e.At), psp.ParseMark(e.Mark)
	if !utf8.ValidString(mark.OrderID) || strings.ContainsRune(mark.OrderID, 0) {
		mark = psp.Mark{}
	}
	unprefixed, prefixed := strings.CutPrefix(e.Number, w.books.Prefix)
	w.days[day] = true
	w.count++
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], uint64(w.importID)) //nolint:gosec // a sequence is positive
	binary.BigEndian.PutUint64(id[8:], w.count)

	b := &w.batch
	b.ImportID, b.Provider, b.Account = w.importID, e.Format.Provider, w.books.Account
	b.Day = append(b.Day, day)
	b.LineID = append(b.LineID, pgtype.UUID{Bytes: id, Valid: true})
	b.LineKey = append(b.LineKey, pgtype.UUID{Bytes: key, Valid: true})
	b.Kind = append(b.Kind, string(e.Kind))
	b.At = append(b.At, e.At)
	b.Number = append(b.Number, e.Number)
	b.TradeNo = append(b.TradeNo, e.TradeNo)
	b.RefundNo = append(b.RefundNo, e.RefundNo)
	b.RefundTradeNo = append(b.RefundTradeNo, pgtype.Text{String: e.RefundTradeNo, Valid: e.RefundTradeNo != ""})
	b.OrderID = append(b.OrderID, cmp.Or(e.OrderID, mark.OrderID, unprefixed))
	b.Mark = append(b.Mark, pgtype.Text{String: mark.ChargeID, Valid: e.HasMark})
	b.Ours = append(b.Ours, w.books.Prefix != "" && prefixed && e.Number != e.Mark)
	b.Detail = append(b.Detail, e.Detail)
	b.Mirrored = append(b.Mirrored, isMirrored(e))
	b.Repeated = append(b.Repeated, repeated)
	agreed, overcharged := w.books.Terms.findExceeded(e)
	b.Overcharged = append(b.Overcharged, overcharged)
	b.AgreedFee = append(b.AgreedFee, pgtype.Int8{Int64: int64(agreed), Valid: overcharged})
	b.Currency = append(b.Currency, e.Currency)
	b.Amount = append(b.Amount, amount)
	b.Coupon = append(b.Coupon, coupon)
	b.FeeIn = append(b.FeeIn, e.SettledCurrency)
	b.Settled = append(b.Settled, settled)
	b.Fee = append(b.Fee, int64(e.Fee))
	b.Tax = append(b.Tax, int64(e.Tax))
	b.Withheld = append(b.Withheld, int64(e.Withheld))
	b.Balance = append(b.Balance, pgtype.Int8{Int64: balance, Valid: e.HasBalance})
	if len(b.Day) < batchLines && w.text < batchText {
		return nil
	}
	return w.flush(ctx)
}

// isMirrored reports whether e comes from a funds report (the provider's list of balance changes), and is a payment,
// refund or fee that the provider's payments report also lists.
func isMirrored(e statements.Entry) bool {
	return e.Format.Funds && (e.Kind == statements.Payment || e.Kind == statements.Refund || e.Kind == statements.Fee && e.Number != "")
}

// identify returns the key by which the same line is recognized in another import. The key has two parts:
//   - A hash of the line's provider IDs. If the line has no ID of its own, the hash includes its day and currency.
//   - The number of earlier lines in this file with the same hash. Two identical lines thus get different keys.
//
// repeated is true if the line has an ID of its own, and an earlier line of the file had the same hash.
func (w *lineWriter) identify(e statements.Entry) (key [16]byte, repeated bool) {
	parts := []string{e.Format.Provider, w.books.Account, e.ID}
	if !e.Format.UniqueIDs {
		parts = append(parts, strconv.FormatBool(e.Format.Funds), string(e.Kind), strconv.FormatBool(e.Amount < 0), cmp.Or(e.TradeNo, e.Number), e.RefundNo)
	}
	hasID := e.ID != "" || e.RefundNo != "" || e.Kind == statements.Payment && e.TradeNo != ""
	if !hasID {
		parts = append(parts, e.At.Format(time.DateOnly), e.Currency)
	}
	hash := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	start := [12]byte(hash[:])
	earlier := w.seen[start]
	w.seen[start]++
	return [16]byte(binary.BigEndian.AppendUint32(start[:], earlier)), hasID && earlier > 0
}

// errStore marks a database error, to distinguish it from an error in the file.
var errStore = errors.New("store the lines")

// flush starts to store the current batch.
func (w *lineWriter) flush(ctx context.Context) error {
	if err := w.wait(); err != nil || len(w.batch.Day) == 0 {
		return err
	}
	args, done := storeLines.Args(w.batch), make(chan error, 1)
	w.batch, w.text, w.storing = lineBatch{}, 0, done
	go func() {
		_, err := w.tx.Exec(ctx, storeLines.SQL, args...)
		done <- err
	}()
	return nil
}

// wait waits until the batch in progress is stored, so that the transaction can be used
// again.
func (w *lineWriter) wait() error {
	if w.storing == nil {
		return nil
	}
	err := <-w.storing
	if w.storing = nil; err != nil {
		return fmt.Errorf("%w: %w", errStore, err)
	}
	return nil
}
