package statements

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// TotalsReader checks a row of a file's own totals. It ignores any other row.
type TotalsReader func(Row, *Tally) (isTotal bool, err error)

// Tally holds named sums of the entries that have not yet been checked against one of
// the file's totals.
type Tally struct {
	counts  map[string]int
	sums    map[string]Amount
	checked int
	// expected holds totals that the file states ahead of the entries that they sum. They are checked once those
	// entries have been read. expectedLine is the line that states the totals.
	expected     []Total
	expectedLine int
	// titles are the column names of the totals in the next row.
	titles []string
}

// Total is a total that a file states. Name selects the sum in the Tally to compare it with. Value is an amount of
// money or, if Count is set, a number of entries.
type Total struct {
	Name  string
	Count bool
	Value Amount
}

const (
	hundredThousand = 100_000
	cent            = hundredThousand / 100
)

var chineseSumNames = map[string]string{
	"entries": "记录", "records": "记录", "payments": "收款", "settled payments": "应结收款", "refunds": "退款", "requested refunds": "申请退款",
	"income": "收入", "expenses": "支出", "fees": "手续费", "net amounts": "净额",
}

func sumName(name string) i18n.Text { return i18n.Text{name, cmp.Or(chineseSumNames[name], name)} }

func newTally() *Tally { return &Tally{counts: map[string]int{}, sums: map[string]Amount{}} }

// Add adds a term to a sum.
func (t *Tally) Add(name string, amount Amount) {
	t.counts[name]++
	t.sums[name] += amount
}

func (t *Tally) check(totals ...Total) error {
	for _, total := range totals {
		count, sum := t.counts[total.Name], t.sums[total.Name]
		if total.Count && Amount(count)*hundredThousand != total.Value {
			return i18n.Errorf(i18n.Text{
				"the file says that it has %d %s, but there are %d: something is missing or was changed",
				"文件称有 %d 笔%s，实际为 %d 笔：内容有缺失或被改动",
			},
				total.Value/hundredThousand, sumName(total.Name), count)
		}
		// A total may be rounded to cents although its lines have more decimals.
		rounded := total.Value%cent == 0 && (sum-total.Value).Abs() < cent
		if !total.Count && sum != total.Value && !rounded {
			return i18n.Errorf(i18n.Text{
				"the file says that the sum of %s is %s, and its lines add up to %s: something is missing or was changed",
				"文件称%s合计为 %s，而明细合计为 %s：内容有缺失或被改动",
			},
				sumName(total.Name), total.Value.Text(""), sum.Text(""))
		}
	}
	t.checked += len(totals)
	for _, total := range totals {
		delete(t.counts, total.Name)
		delete(t.sums, total.Name)
	}
	return nil
}

// Expect records totals that a file states above a group of entries, to be checked when that group ends. It first
// checks the totals from the previous call, because their group ends here.
func (t *Tally) Expect(r Row, totals ...Total) error {
	err := t.checkExpected()
	t.expected, t.expectedLine = totals, r.line
	return err
}

func (t *Tally) checkExpected() error {
	if err := t.check(t.expected...); err != nil {
		return lineError(t.expectedLine, err)
	}
	return nil
}

// SentenceTotals reads totals that are written as a sentence. patterns maps the name of each sum to a pattern with
// two groups: the number of entries and their amount.
func SentenceTotals(patterns map[string]*regexp.Regexp) TotalsReader {
	return func(r Row, t *Tally) (bool, error) {
		if _, _, isDate := dateParts(r.Text(TimeField)); isDate {
			return false, nil
		}
		for name, pattern := range patterns {
			if found := pattern.FindStringSubmatch(strings.Join(r.cells, ",")); found != nil {
				count, errCount := ParseAmount(found[1])
				sum, errSum := ParseAmount(strings.Trim(found[2], ","))
				if err := cmp.Or(errCount, errSum); err != nil {
					return true, i18n.Errorf(i18n.Text{"the total of %s %w", "%s的合计%w"}, sumName(name), err)
				}
				return true, t.check(Total{Name: name, Count: true, Value: count}, Total{Name: name, Value: sum})
			}
		}
		return false, nil
	}
}

// TableTotals reads totals that form a small table of their own: a row of column names, then a row of values.
func TableTotals(columns map[string]Total) TotalsReader {
	isTitle := func(cell string) bool { return columns[normalizeName(cell)].Name != "" }
	return func(r Row, t *Tally) (bool, error) {
		if t.titles == nil {
			if !strings.ContainsAny(r.Text(TimeField), digits) && slices.ContainsFunc(r.cells, isTitle) {
				t.titles = r.cells
			}
			return t.titles != nil, nil
		}
		var totals []Total
		for i, title := range t.titles {
			total, known := columns[normalizeName(title)]
			if !known {
				continue
			}
			if i >= len(r.cells) {
				return true, i18n.Errorf(i18n.Text{"the totals are not complete", "合计行不完整"})
			}
			var err error
			if total.Value, err = r.marks.read(r.cells[i]); err != nil {
				return true, i18n.Errorf(i18n.Text{"%s: %q %w", "%s：%q %w"}, title, r.cells[i], err)
			}
			totals = append(totals, total)
		}
		err := t.check(totals...)
		t.titles = nil
		clear(t.counts)
		clear(t.sums)
		return true, err
	}
}
