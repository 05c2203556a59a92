package statements

import (
	"strings"
	"time"
)

// field is what a column means, whatever a provider calls it.
type field int

const (
	timeField field = iota
	clockField
	kindField
	numberField
	tradeField
	refundField
	idField
	markField
	subjectField
	sourceField
	currencyField
	stateField
	paidInField
	// The fields from here on are amounts.
	amountField
	paidField
	refundedField
	settledField
	inField
	outField
	feeField
	taxField
	fields
)

// report is one kind of file of one provider.
type report struct {
	provider, name string
	funds          bool // see Statement
	zone           *time.Location
	dates          dateOrder
	// columns has the names that a field's column goes by, the best one first. The
	// order of columns and others beside them do not matter.
	columns map[field][]string
	// needed are the fields without which it is another file.
	needed []field
	entry  func(row, *tally) (Entry, error)
	// totals reads a row of the file's own totals and holds them against the sums.
	totals func(row, *tally) (checked int, isTotal bool, err error)
}

var (
	beijing = time.FixedZone("Asia/Shanghai", 8*60*60)
	bangkok = time.FixedZone("Asia/Bangkok", 7*60*60)
)

var reports = []*report{alipayTrades, alipayFunds, wechatTrades, wechatFunds, stripeActivity, stripePayouts}

// columnNames are all names that a column of any report has.
var columnNames = func() map[string]bool {
	names := map[string]bool{}
	for _, r := range reports {
		for _, column := range r.columns {
			for _, name := range column {
				names[name] = true
			}
		}
	}
	return names
}()

// recognize finds the report whose column names these are.
func recognize(cells []string) *style {
	if strings.ContainsAny(cells[0], "0123456789") || !columnNames[plainName(cells[0])] && len(cells) < 3 {
		return nil
	}
	at := make(map[string]int, len(cells))
	for i, cell := range cells {
		if name := plainName(cell); columnNames[name] {
			if _, twice := at[name]; !twice {
				at[name] = i
			}
		}
	}
	if len(at) < 3 {
		return nil
	}
	for _, r := range reports {
		s := style{report: r, width: len(cells)}
		for f := range fields {
			s.at[f] = -1
			for _, name := range r.columns[f] {
				if i, found := at[name]; found {
					s.at[f] = i
					break
				}
			}
		}
		complete := true
		for _, f := range r.needed {
			complete = complete && s.at[f] >= 0
		}
		if complete {
			return &s
		}
	}
	return nil
}

// plainName is a column's name without its unit, spaces and letter case: some
// accounts have 订单金额(元) where others have 订单金额（元）.
func plainName(cell string) string {
	name := strings.NewReplacer("（", "(", "）", ")", " ", "", "\u3000", "", `"`, "").Replace(cell)
	if begin, end := strings.IndexByte(name, '('), strings.IndexByte(name, ')'); begin >= 0 && end > begin {
		name = name[:begin] + name[end+1:]
	}
	return strings.ToLower(name)
}
