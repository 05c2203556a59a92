package statements

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/i18n"
)

// Kind is what a line of a statement did to the merchant's money.
type Kind string

// The kinds of lines.
const (
	Payment Kind = "payment"
	Refund  Kind = "refund"
	// Dispute is a chargeback, and DisputeWon its reversal.
	Dispute    Kind = "dispute"
	DisputeWon Kind = "dispute_won"
	Fee        Kind = "fee"
	Payout     Kind = "payout"
	Other      Kind = "other"
)

// Entry is one line of a statement. Outgoing amounts are negative. A negative payment
// or a positive refund reverses an earlier line.
type Entry struct {
	Format *Format
	Kind   Kind
	// At is in the provider's time zone.
	At time.Time
	// For some exports, the merchant chooses the time zone.
	//   - If the line gives its time in both the merchant's zone and the provider's, ExportOffset is the merchant's
	//     time minus the provider's.
	//   - If the line gives one time without a zone, ZoneUnknown is true, and At may really be in the merchant's zone.
	ExportOffset time.Duration
	ZoneUnknown  bool
	// CardCountry is the ISO 3166 code of the country that issued the card, if the line has it.
	CardCountry string
	// ID is the provider's ID of the line itself, if it has one.
	ID string
	// Number is the merchant's reference of the payment, and TradeNo the provider's ID.
	Number, TradeNo string
	// RefundNo is the merchant's reference of a refund, and RefundTradeNo the provider's ID.
	RefundNo, RefundTradeNo string
	// Mark and OrderID come from the payment's metadata. HasMark means that the file has a column for Mark.
	Mark, OrderID string
	HasMark       bool
	// Account is the provider's number of the merchant account, if the line has it.
	Account string
	// MissingColumns, if set, names the columns that the file would need for this entry to be matched, and says
	// how to get them.
	MissingColumns error
	// Detail says how detailed the entry's report is. If several reports list the same line, the entry with the
	// highest Detail is the most exact.
	Detail int16

	// Amount is the gross amount in the buyer's Currency. Coupon is the part of it that
	// the merchant funded.
	Currency       string
	Amount, Coupon Amount
	// Settled is the gross amount after coupon and conversion. It and all amounts below
	// are in SettledCurrency.
	SettledCurrency string
	Settled         Amount
	// Fee is the net amount that the provider kept: its own fee + Tax - Withheld. Tax is the tax on the provider's
	// fee, and Withheld is withholding tax.
	Fee, Tax, Withheld Amount
	// Balance is the account's balance after the entry, if HasBalance.
	Balance    Amount
	HasBalance bool
}

// readEntry builds an entry from the columns that mean the same in every format, and then calls Format.Entry to
// complete it.
func (r Row) readEntry(tally *Tally) (Entry, error) {
	at, err := r.time(TimeField)
	if err != nil {
		return Entry{}, err
	}
	if r.Has(AmountField) && r.Text(AmountField) == "" {
		return Entry{}, i18n.Errorf(i18n.Text{"%s is empty", "%s 为空"}, r.name(AmountField))
	}
	for f := AmountField; f < fields; f++ {
		if r.amounts[f], err = r.ParseAmount(f); err != nil {
			return Entry{}, err
		}
	}
	currency := strings.ToUpper(cmp.Or(r.Text(CurrencyField), r.format.Currency))
	e := Entry{
		Format: r.format, At: at, ID: r.Text(IDField), Number: r.Text(NumberField), TradeNo: r.Text(TradeField),
		RefundNo: r.Text(RefundField), Mark: r.Text(MarkField), HasMark: r.Has(MarkField), OrderID: r.Text(OrderField),
		Currency: currency, Amount: r.Amount(AmountField), SettledCurrency: currency, Settled: r.Amount(AmountField),
		Fee: r.Amount(FeeField), Tax: r.Amount(TaxField), Withheld: r.Amount(WithheldField),
		Balance: r.Amount(BalanceField), HasBalance: r.Text(BalanceField) != "", Account: r.Text(AccountField),
		CardCountry: strings.ToUpper(r.Text(CardCountryField)),
	}
	if r.Has(LocalTimeField) && r.at[LocalTimeField] != r.at[TimeField] {
		if local, err := r.time(LocalTimeField); err == nil { // the local time is only a hint
			e.ExportOffset = local.Sub(at)
		}
	}
	if err := r.format.Entry(r, &e, tally); err != nil {
		return e, err
	}
	e.Kind = cmp.Or(e.Kind, Other)
	return e, r.checkEntry(&e)
}

// maxID limits the length of an ID. It is far above any provider's limit, and below the limit of a database
// index.
const maxID = 512

func (r Row) checkEntry(e *Entry) error {
	for _, id := range []struct {
		field Field
		text  string
	}{{TradeField, e.TradeNo}, {IDField, e.ID}, {NumberField, e.Number}, {RefundField, e.RefundNo}, {SourceField, e.RefundTradeNo}, {OrderField, e.OrderID}} {
		switch {
		case isScientific(id.text), (id.field == TradeField || id.field == IDField) && isRounded(id.text):
			return i18n.Errorf(i18n.Text{"%s: %.60q %w", "%s：%.60q %w"}, r.name(id.field), id.text, errShortened)
		case (id.field == TradeField || id.field == IDField) && IsFormattedNumber(id.text):
			return i18n.Errorf(i18n.Text{"%s: %.60q %w", "%s：%.60q %w"}, r.name(id.field), id.text, errReformatted)
		case utf8.RuneCountInString(id.text) > maxID, strings.ContainsRune(id.text, 0):
			return i18n.Errorf(i18n.Text{"%s: %.60q is not an ID", "%s：%.60q 不是有效的编号"}, r.name(id.field), id.text)
		}
	}
	_, errAmount := e.Amount.Minor(e.Currency)
	_, errSettled := e.Settled.Minor(e.SettledCurrency)
	return cmp.Or(errAmount, errSettled)
}

const digits = "0123456789"

// isScientific recognizes a long number that a spreadsheet shows as 2.02612E+27.
func isScientific(number string) bool {
	mantissa, exponent, found := strings.Cut(number, "+")
	return found && strings.EqualFold(strings.TrimLeft(mantissa, digits+".,"), "E") && strings.Trim(exponent, digits) == ""
}

var errReformatted = i18n.Errorf(i18n.Text{
	"is an ID that a spreadsheet reformatted as a number: take the provider's own file, or import this column as text",
	"是被电子表格软件按数字重新格式化的编号：请使用渠道的原始文件，或将该列按文本导入",
})

var formattedNumber = regexp.MustCompile(`^(\d{4,}[.,]0+|\d{1,3}([,.'’ \x{a0}\x{202f}]\d{2,3})*[,.'’ \x{a0}\x{202f}]\d{3}([.,]0+)?)$`)

// IsFormattedNumber recognizes a whole number that a spreadsheet shows as 15000001.0 or 15,000,001.
func IsFormattedNumber(text string) bool {
	return strings.ContainsAny(text, ",.'’ \u00a0\u202f") && formattedNumber.MatchString(text)
}

// isRounded recognizes a long numeric ID that a spreadsheet rounded, by keeping 15 digits and setting the rest to
// zero. Only IDs of 25 digits or more count. Rounding leaves those with at least ten zeros at the end, which a real ID
// is very unlikely to have.
func isRounded(number string) bool {
	return len(number) >= 25 && len(strings.TrimRight(number, "0")) <= 15 && strings.Trim(number, digits) == ""
}
