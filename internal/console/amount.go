package console

import (
	"errors"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/payonce/payonce/internal/money"
)

// What may be wrong with an amount that a person typed.
var (
	errNoAmount      = errors.New("no amount")
	errUnclearAmount = errors.New("an amount that can be read in two ways, or in none")
	errOtherCurrency = errors.New("another currency")
)

var (
	// typed is a number with what stands around it: ¥12.34, 12.34 CNY, 12.34元.
	typed = regexp.MustCompile(`^(\pL*\p{Sc}?|\pL+) ?([0-9](?:[0-9.,' ]*[0-9])?) ?(\p{Sc}|\pL*)$`)
	// grouped is a whole number with its thousands apart, all by the same sign.
	grouped = regexp.MustCompile(`^[0-9]{1,3}(?:(?:,[0-9]{3})+|(?:\.[0-9]{3})+|(?:'[0-9]{3})+|(?: [0-9]{3})+)$`)
)

// signs are what people write for a currency beside its code.
var signs = map[string]string{
	"CNY": "¥ CN¥ RMB 元 圆 块 人民币", "JPY": "¥ JP¥ 円 日元", "USD": "$ US$ 美元", "HKD": "$ HK$ 港币 港元", "SGD": "$ S$", "TWD": "$ NT$",
	"EUR": "€", "GBP": "£", "THB": "฿ บาท", "KRW": "₩", "VND": "₫ đ", "PHP": "₱", "MYR": "RM", "IDR": "Rp", "AUD": "$ A$", "CAD": "$ CA$",
}

// readAmount reads an amount as people type it, in full-width digits too. What can be
// read in two ways is refused: 1.234 is a thousand and more to some, and to others not.
func readAmount(text, currency string) (money.Money, error) {
	text = strings.Join(strings.Fields(norm.NFKC.String(text)), " ")
	if text == "" {
		return money.Money{}, errNoAmount
	}
	parts := typed.FindStringSubmatch(text)
	if parts == nil {
		return money.Money{}, errUnclearAmount
	}
	for _, sign := range []string{parts[1], parts[3]} {
		if sign != "" && !strings.EqualFold(sign, currency) && !isSign(sign, currency) {
			return money.Money{}, errOtherCurrency
		}
	}
	decimals, err := money.Exponent(currency)
	if err != nil {
		return money.Money{}, errUnclearAmount
	}
	plain, ok := plainNumber(parts[2], decimals)
	if !ok {
		return money.Money{}, errUnclearAmount
	}
	amount, err := money.ParseDecimal(plain, currency)
	if err != nil {
		return money.Money{}, errUnclearAmount
	}
	if amount.Amount == 0 {
		return money.Money{}, errNoAmount
	}
	return amount, nil
}

func isSign(sign, currency string) bool {
	for one := range strings.FieldsSeq(signs[currency]) {
		if strings.EqualFold(norm.NFKC.String(one), sign) {
			return true
		}
	}
	return false
}

// plainNumber writes a number with a point for its decimals and nothing else.
func plainNumber(text string, decimals int) (string, bool) {
	bare := func(whole string) (string, bool) {
		return strings.NewReplacer(",", "", ".", "", "'", "", " ", "").Replace(whole),
			grouped.MatchString(whole) || strings.Trim(whole, "0123456789") == ""
	}
	last := strings.LastIndexAny(text, ".,")
	if last < 0 {
		return bare(text)
	}
	whole, fraction := text[:last], text[last+1:]
	alone := strings.Count(text, text[last:last+1]) == 1
	if alone && len(fraction) <= decimals && strings.Trim(fraction, "0123456789") == "" {
		if len(fraction) == 3 && strings.Trim(whole, "0123456789") == "" && len(whole) <= 3 && whole != "0" {
			return "", false // of a currency with three decimals: 1,234 is both
		}
		number, ok := bare(whole)
		return number + "." + fraction, ok && !strings.Contains(whole, text[last:last+1])
	}
	// Not its decimals, so its thousands. A lone point is more often a slip.
	if alone && text[last] == '.' {
		return "", false
	}
	return bare(text)
}
