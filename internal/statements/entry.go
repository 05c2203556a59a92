package statements

import (
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/money"
)

// entry reads what all reports have. currency is that of a report without such a
// column.
func (r row) entry(currency string) (Entry, error) {
	at, err := r.time()
	if err != nil {
		return Entry{}, err
	}
	e := Entry{At: at, Currency: currency, ID: r.text(idField), Mark: r.text(markField)}
	if told := r.text(currencyField); told != "" {
		e.Currency = strings.ToUpper(told)
	}
	if _, err := money.Exponent(e.Currency); err != nil {
		return e, err
	}
	if r.at[amountField] >= 0 && r.text(amountField) == "" {
		return e, fmt.Errorf("%s is empty", r.name(amountField))
	}
	for f, number := range map[field]*string{numberField: &e.Number, tradeField: &e.TradeNo, refundField: &e.RefundNo} {
		if *number = r.text(f); shortened(*number) {
			return e, fmt.Errorf("%s: %q %w", r.name(f), *number, errShortened)
		}
	}
	if e.Amount, err = r.amount(amountField); err != nil {
		return e, err
	}
	e.FeeCurrency = e.Currency
	e.Fee, err = r.amount(feeField)
	return e, err
}

// shortened recognizes a long number that a spreadsheet shows as 2.02612E+27.
func shortened(number string) bool {
	mantissa, exponent, found := strings.Cut(number, "E+")
	return found && strings.Trim(mantissa, "0123456789.,") == "" && strings.Trim(exponent, "0123456789") == ""
}

func absolute(a Amount) Amount {
	if a < 0 {
		return -a
	}
	return a
}
