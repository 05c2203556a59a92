package statements

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/width"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
)

// Amount counts hundred-thousandths of a currency's major unit, since fees have up
// to five decimals: 0.00600 yuan is 600.
type Amount int64

const decimals = 5

// Abs is the amount without its sign.
func (a Amount) Abs() Amount { return max(a, -a) }

// Text formats the amount with its currency's decimals, or with more if it needs them.
func (a Amount) Text(currency string) string {
	scale, err := money.Exponent(currency)
	if err != nil {
		scale = 2
	}
	sign := ""
	if a < 0 {
		sign, a = "-", -a
	}
	digits := fmt.Sprintf("%0*d", decimals+1, int64(a))
	major, minor := digits[:len(digits)-decimals], digits[len(digits)-decimals:]
	for len(minor) > scale && strings.HasSuffix(minor, "0") {
		minor = minor[:len(minor)-1]
	}
	if minor == "" {
		return sign + major
	}
	return sign + major + "." + minor
}

// Display writes the amount for people, with thousands separators and the currency's sign.
func (a Amount) Display(currency string) string { return money.Display(a.Text(currency), currency) }

// Minor converts the amount to minor units. It fails on a fraction of a minor unit.
func (a Amount) Minor(currency string) (int64, error) {
	unit, err := FromMinor(money.Money{Amount: 1, Currency: currency})
	if err != nil {
		return 0, err
	}
	if a%unit != 0 {
		return 0, i18n.Errorf(i18n.Text{"%s %s has more decimals than the currency", "%s %s 的小数位数超出了该币种的精度"}, a.Text(currency), currency)
	}
	return int64(a / unit), nil
}

// FromMinor converts minor units to an Amount.
func FromMinor(m money.Money) (Amount, error) {
	scale, err := money.Exponent(m.Currency)
	if err != nil {
		return 0, i18n.Errorf(i18n.Text{"currency %.20q is not an ISO 4217 code with known decimals", "币种 %.20q 不是已知的 ISO 4217 代码"}, m.Currency)
	}
	a := Amount(m.Amount)
	for ; scale < decimals; scale++ {
		a *= 10
	}
	return a, nil
}

// ParseAmount parses an amount such as 1234.50. Empty text is 0.
func ParseAmount(text string) (Amount, error) { return pointDecimals.read(text) }

// decimalMarks are a notation's decimal and thousands separators.
type decimalMarks struct{ decimal, group string }

var (
	pointDecimals = decimalMarks{decimal: ".", group: ","}
	commaDecimals = decimalMarks{decimal: ",", group: "."}
)

// marksSeen collects evidence about the separators that a file uses.
type marksSeen struct {
	point, comma string
	// likelyComma is a guess that the decimal separator is a comma, for a file in which no amount settles the
	// question. For example, 1.234 EUR sets it: euros have two decimals, so the point probably separates thousands.
	likelyComma bool
}

// tidy normalizes an amount to ASCII digits and signs, with a leading minus.
func tidy(text string) string {
	if strings.Trim(text, "0123456789.") == "" {
		return text
	}
	text = strings.Trim(text, currencySigns)
	for i := range len(text) {
		if text[i] >= utf8.RuneSelf {
			text = strings.Trim(strings.ReplaceAll(width.Narrow.String(text), "−", "-"), currencySigns)
			break
		}
	}
	if rest, found := strings.CutSuffix(text, "-"); found && rest != "" {
		return "-" + rest
	}
	return text
}

// see records what one amount reveals about the separators. If it has both a point and a
// comma, the last of them is the decimal separator. A single separator before three digits
// probably separates thousands, unless the currency has three decimals.
func (m *marksSeen) see(text, currency string) {
	text = tidy(text)
	last := strings.LastIndexAny(text, ".,")
	if last < 0 {
		return
	}
	mark, before := text[last:last+1], text[:last]
	digits := len(strings.TrimRight(text[last+1:], currencySigns+")"))
	if digits == 3 && strings.Trim(before, currencySigns+"-(+") != "0" && !strings.ContainsAny(before, ".,") {
		exponent, err := money.Exponent(strings.ToUpper(currency))
		m.likelyComma = (mark == ",") == (err == nil && exponent == 3)
		return
	}
	if grouped := strings.Contains(before, mark); (mark == ".") != grouped {
		m.point = text
	} else {
		m.comma = text
	}
}

func (m *marksSeen) decide(workbook bool) (decimalMarks, error) {
	switch {
	case m.point != "" && m.comma != "":
		return decimalMarks{}, i18n.Errorf(i18n.Text{
			"the amounts %q and %q do not go together: in one a comma comes before the decimals, in the other a point",
			"金额 %q 与 %q 格式不一致：一个用逗号作小数点，另一个用句点",
		}, m.point, m.comma)
	case m.comma != "", m.point == "" && m.likelyComma && !workbook:
		return commaDecimals, nil
	}
	return pointDecimals, nil
}

// currencySigns are the symbols and spaces that a spreadsheet puts around an amount in a currency format.
const currencySigns = "¥￥$€£฿元 \t\u00a0\u202f"

var errNumber = i18n.Errorf(i18n.Text{"is not an amount", "不是有效的金额"})

// ParseAmount reads an amount in major units as people and spreadsheets write it, such
// as 1234.5, 1,234.50, (30.00) or ¥ -30. An empty cell is 0.
func (r Row) ParseAmount(f Field) (Amount, error) {
	text := r.Text(f)
	value, err := r.marks.read(text)
	if err != nil {
		return 0, i18n.Errorf(i18n.Text{"%s: %q %w", "%s：%q %w"}, r.name(f), text, err)
	}
	return value, nil
}

func (m decimalMarks) read(text string) (Amount, error) {
	if text == "" {
		return 0, nil
	}
	digits := tidy(text)
	if digits == "" || digits == "-" {
		return 0, nil
	}
	if strings.ContainsAny(digits, "eE") {
		return m.scientific(digits)
	}
	negative := false
	if inner, found := strings.CutPrefix(digits, "("); found {
		if digits, found = strings.CutSuffix(inner, ")"); !found {
			return 0, errNumber
		}
		negative = true
	} else if digits, negative = strings.CutPrefix(digits, "-"); !negative {
		digits = strings.TrimPrefix(digits, "+")
	}
	major, minor, _ := strings.Cut(strings.Trim(digits, currencySigns), m.decimal)
	groups := strings.FieldsFunc(major, func(r rune) bool { return string(r) == m.group || strings.ContainsRune("'’ \u00a0\u202f", r) })
	for i, group := range groups {
		if i > 0 && len(group) != 3 || i == 0 && len(groups) > 1 && len(group) > 3 {
			return 0, errNumber
		}
	}
	if minor = strings.TrimRight(minor, "0"); len(minor) > decimals {
		return 0, errNumber
	}
	value, err := strconv.ParseUint(strings.Join(groups, "")+minor+strings.Repeat("0", decimals-len(minor)), 10, 63)
	if err != nil {
		return 0, errNumber
	}
	if negative {
		return -Amount(value), nil
	}
	return Amount(value), nil
}

// scientific parses an amount such as 1.0000E+02, which is 100.00. The text must spell out every digit down to the
// hundredths. For example, 1.23E+03 fails, because a spreadsheet may have rounded it from 1234.56.
func (m decimalMarks) scientific(text string) (Amount, error) {
	mantissa, exponent, _ := strings.Cut(strings.ToUpper(text), "E")
	_, digits, _ := strings.Cut(mantissa, m.decimal)
	power, err := strconv.Atoi(exponent)
	if err != nil || power < -decimals || power > 12 {
		return 0, errNumber
	}
	if len(digits) < power+2 {
		return 0, errShortened
	}
	value, err := strconv.ParseFloat(strings.Replace(text, m.decimal, ".", 1), 64)
	if err != nil {
		return 0, errNumber
	}
	return Amount(math.Round(value * hundredThousand)), nil
}

var errShortened = i18n.Errorf(i18n.Text{
	"was shortened by a spreadsheet: take the provider's own file, or import this column as text",
	"已被电子表格软件截短：请使用渠道的原始文件，或将该列按文本导入",
})
