package twoctwop

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/statements"
)

var statementZone = time.FixedZone("Asia/Bangkok", 7*60*60)

// These are column numbers in 2C2P's reconciliation report, counted from 1 (batch-services-reconcile-report-non-ipp,
// batch-services-reconcile-report-ipp). The report has a plain layout and an installment (IPP) layout, which has nine
// extra columns after column 41.
const (
	countColumn          = 2
	recordTypeColumn     = 3
	currencyColumn       = 32
	schemeColumn         = 44
	transactionColumn    = 45
	ippTransactionColumn = 54
)

// The report has no column names. A header record (H) with the totals precedes the detail records (D).
var statementFormats = []*statements.Format{{
	Provider: Name, Name: "settlement", ChineseName: "结算文件", Coverage: statements.Batches, Zone: statementZone, DayFirst: true,
	SharedFiles: true, OmitsVoids: true,
	IsFirstRecord: func(cells []string) bool {
		return len(cells) >= currencyColumn && cells[recordTypeColumn-1] == "H" && strings.Contains(cells[0], "2C2P")
	},
	Positions: map[statements.Field]int{
		statements.TimeField: 8, statements.ClockField: 9, statements.AccountField: 12, statements.NumberField: 13,
		statements.KindField: 15, statements.AmountField: 18, statements.FeeField: 21, statements.TaxField: 22,
		statements.WithheldField: 29, statements.NetField: 30, statements.CurrencyField: currencyColumn,
		statements.RefundField: 36, statements.MarkField: 37, statements.TradeField: transactionColumn,
	},
	Entry: readDetailRecord, Totals: readHeaderRecord,
}}

// StatementAccount implements psp.StatementOwner.
func (p *Provider) StatementAccount() string { return p.merchantID }

const refundReversedType = "17"

var recordKinds = map[string]statements.Kind{
	"1": statements.Payment, "2": statements.Payment, "3": statements.Payment, "4": statements.Payment, "6": statements.Payment,
	"5": statements.Refund, refundReversedType: statements.Refund, "8": statements.Dispute, "10": statements.Fee,
}

func readDetailRecord(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	net, code := r.Amount(statements.NetField), strings.TrimLeft(r.Text(statements.KindField), "0")
	tally.Add("records", e.Amount)
	tally.Add("fees", e.Fee)
	tally.Add("net amounts", net)
	e.Kind, e.TradeNo = recordKinds[code], findTransactionID(r)
	switch {
	case e.Kind == statements.Payment && e.TradeNo == "":
		return i18n.Errorf(i18n.Text{
			"neither column %d nor column %d has a transaction ID: the layout is unknown",
			"第 %d 列和第 %d 列都没有交易号：无法识别该文件的布局",
		}, transactionColumn, ippTransactionColumn)
	case code == refundReversedType:
		e.Amount, net = e.Amount.Abs(), net.Abs()
	case e.Kind == statements.Refund, e.Kind == statements.Dispute:
		e.Amount, net = -e.Amount.Abs(), -net.Abs()
	}
	if e.Kind != statements.Refund {
		e.RefundNo = ""
	}
	e.Settled, e.Fee = e.Amount, e.Amount-net
	return nil
}

var (
	transactionID = regexp.MustCompile(`^(0*[1-9]\d*|\d[.,]\d+[eE]\+\d+)$`)
	schemeCode    = regexp.MustCompile(`^[A-Za-z]`)
)

// isTransactionID reports whether a cell looks like a transaction ID. It also accepts an ID that a spreadsheet has
// reformatted, such as 1.23E+11, so that the statement reader can report the damage.
func isTransactionID(cell string) bool {
	return transactionID.MatchString(cell) || statements.IsFormattedNumber(cell)
}

// findTransactionID returns a row's transaction ID. Plain rows and installment rows have the ID in different columns.
// A row is plain if schemeColumn holds a card scheme; an installment row has a number there. Counting the columns
// would not work, because their number varies with the report's version.
func findTransactionID(r statements.Row) string {
	if id := r.Cell(ippTransactionColumn); isTransactionID(id) && !schemeCode.MatchString(r.Cell(schemeColumn)) {
		return id
	}
	if id := r.Cell(transactionColumn); isTransactionID(id) {
		return id
	}
	return ""
}

func readHeaderRecord(r statements.Row, tally *statements.Tally) (bool, error) {
	if r.Cell(recordTypeColumn) != "H" {
		return false, nil
	}
	count, err := statements.ParseAmount(r.Cell(countColumn))
	if err != nil {
		return true, i18n.Errorf(i18n.Text{"the number of records: %.20q %w", "记录数：%.20q %w"}, r.Cell(countColumn), err)
	}
	gross, errGross := r.ParseAmount(statements.AmountField)
	fees, errFees := r.ParseAmount(statements.FeeField)
	net, errNet := r.ParseAmount(statements.NetField)
	return true, cmp.Or(errGross, errFees, errNet, tally.Expect(r,
		statements.Total{Name: "records", Count: true, Value: count}, statements.Total{Name: "records", Value: gross},
		statements.Total{Name: "fees", Value: fees}, statements.Total{Name: "net amounts", Value: net}))
}
