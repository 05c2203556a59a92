package operator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/money"
)

// FinestCurrency has four decimals, the most that ISO 4217 gives a currency. So it can hold the face value of an
// amount in any currency without rounding.
const FinestCurrency = "CLF"

// AmountRange filters by face value, whatever the currency: a minimum of 10 matches both 10.00 EUR and 10 JPY. Both
// bounds are inclusive and have four decimals, like FinestCurrency, so 10 is stored as 100000. Zero means no bound.
type AmountRange struct {
	Min, Max int64
	// Currency, if set, excludes all other currencies.
	Currency string
}

// SetCurrency sets Currency from typed text, and reports whether that is empty or an ISO 4217 code.
func (r *AmountRange) SetCurrency(text string) bool {
	r.Currency = strings.ToUpper(strings.TrimSpace(text))
	_, err := money.Exponent(r.Currency)
	return r.Currency == "" || err == nil
}

// encode returns the JSON for the SQL parameter p_amounts, or nil for no filter. The JSON maps currency codes to the
// range in that currency's minor units. Most currencies have two decimals. Those are not listed, and share the entry
// with the key "".
func (r AmountRange) encode() *string {
	if r == (AmountRange{}) {
		return nil
	}
	const usual = 2
	ranges := map[string]string{"": r.inMinorUnits(usual)}
	for code, decimals := range money.Exponents() {
		if decimals != usual {
			ranges[code] = r.inMinorUnits(decimals)
		}
	}
	if r.Currency != "" {
		ranges = map[string]string{"": "empty", r.Currency: cmp.Or(ranges[r.Currency], ranges[""])}
	}
	encoded, _ := json.Marshal(ranges) // strings cannot fail
	return new(string(encoded))
}

func (r AmountRange) inMinorUnits(decimals int) string {
	unit := []int64{10000, 1000, 100, 10, 1}[decimals]
	low := r.Min/unit + min(r.Min%unit, 1)
	switch high := r.Max / unit; {
	case r.Max == 0 || high+1 < high:
		return fmt.Sprintf("[%d,)", low)
	case low > high:
		return "empty"
	default:
		return fmt.Sprintf("[%d,%d]", low, high)
	}
}
