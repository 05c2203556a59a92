package stripe

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxUnits is Stripe's upper limit on an amount: twelve digits. Some cards have a lower limit, and each account has a
// minimum. payonce checks neither, because Stripe rejects such a charge without moving money
// (docs.stripe.com/currencies#minimum-and-maximum-charge-amounts).
const maxUnits = 999_999_999_999

// Stripe uses two decimals for every currency that is not listed here (docs.stripe.com/currencies).
var (
	zeroDecimal = []string{
		"BIF", "CLP", "DJF", "GNF", "JPY", "KMF", "KRW", "MGA", "PYG", "RWF", "VND", "VUV", "XAF", "XOF", "XPF",
	}
	// threeDecimal lists the currencies with three decimals. Stripe requires the last digit of their amounts
	// to be 0.
	threeDecimal = []string{"BHD", "JOD", "KWD", "OMR", "TND"}
	// nonISODecimals lists the currencies for which Stripe deviates from ISO 4217. ISK and UGX have two
	// decimals, which must be 00. MGA has none.
	nonISODecimals = []string{"ISK", "UGX", "MGA"}
)

func stripeDecimals(currency string) int {
	switch {
	case slices.Contains(zeroDecimal, currency):
		return 0
	case slices.Contains(threeDecimal, currency):
		return 3
	default:
		return 2
	}
}

// ratio returns the multiplier and divisor that convert our minor units to Stripe's. It fails if payonce and Stripe
// give the currency different numbers of decimals, unless the currency is in nonISODecimals.
func ratio(currency string) (times, by int64, err error) {
	ours, err := money.Exponent(currency)
	if err != nil {
		return 0, 0, fmt.Errorf("read the decimals of a currency: %w", err)
	}
	theirs := stripeDecimals(currency)
	switch {
	case ours == theirs:
		return 1, 1, nil
	case !slices.Contains(nonISODecimals, currency):
		return 0, 0, fmt.Errorf("currency %s has %d decimals here and %d at stripe", currency, ours, theirs)
	case ours < theirs:
		return 100, 1, nil
	default:
		return 1, 100, nil
	}
}

// scaled multiplies and divides without rounding.
func scaled(amount, times, by int64) (int64, error) {
	switch {
	case amount > math.MaxInt64/times:
		return 0, fmt.Errorf("amount %d is too large", amount)
	case amount%by != 0:
		return 0, fmt.Errorf("amount %d is not a whole number of units, and Stripe takes this currency only without decimals", amount)
	}
	return amount * times / by, nil
}

// units converts to Stripe's units.
func units(m money.Money) (int64, error) {
	times, by, err := ratio(m.Currency)
	if err != nil {
		return 0, err
	}
	return scaled(m.Amount, times, by)
}

// minor converts an amount in Stripe's units to our minor units, and Stripe's lower-case currency code to upper case.
func minor(amount int64, stripeCurrency string) (money.Money, error) {
	currency := strings.ToUpper(stripeCurrency)
	times, by, err := ratio(currency)
	if err != nil {
		return money.Money{}, err
	}
	ours, err := scaled(amount, by, times)
	if err != nil {
		return money.Money{}, fmt.Errorf("read %s: %w", currency, err)
	}
	return money.Money{Amount: ours, Currency: currency}, nil
}

// validateMoney rejects an amount that Stripe would reject or charge incorrectly.
func validateMoney(m money.Money) error {
	if _, _, err := ratio(m.Currency); err != nil {
		return &psp.FieldError{Field: "currency", Problem: "is not one that stripe and payonce count alike"}
	}
	amount, err := units(m)
	switch {
	case err != nil || amount < 1 || amount > maxUnits:
		return &psp.FieldError{Field: "amount", Problem: "must be above 0 and have at most 12 digits as stripe counts it, and no decimals that it does not take"}
	case slices.Contains(threeDecimal, m.Currency) && amount%10 != 0:
		return &psp.FieldError{Field: "amount", Problem: "must have 0 as its last digit for stripe: " + m.Currency + " has three decimals"}
	}
	return nil
}
