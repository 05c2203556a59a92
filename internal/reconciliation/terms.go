package reconciliation

import (
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/statements"
)

// Terms is the fee schedule: the highest agreed fee for each provider.
type Terms map[string]term

// term is a rate, in millionths of the amount, plus a fixed fee for each payment.
type term struct {
	part  int64
	fixed statements.Amount
}

// ParseTerms reads terms such as alipay=0.6%,stripe=2.9%+0.30.
func ParseTerms(text string) (Terms, error) {
	terms := Terms{}
	for each := range strings.SplitSeq(text, ",") {
		if each = strings.TrimSpace(each); each == "" {
			continue
		}
		provider, fee, _ := strings.Cut(each, "=")
		part, fixed, _ := strings.Cut(fee, "+")
		percent, hasPercent := strings.CutSuffix(strings.TrimSpace(part), "%")
		rate, errRate := statements.ParseAmount(percent)
		sum, errSum := statements.ParseAmount(fixed)
		if !hasPercent || errRate != nil || errSum != nil || rate < 0 || sum < 0 || percent == "" {
			return nil, fmt.Errorf("%q is not a fee: write it as alipay=0.6%% or stripe=2.9%%+0.30", each)
		}
		terms[strings.TrimSpace(provider)] = term{part: int64(rate) / 10, fixed: sum}
	}
	return terms, nil
}

// exceeded reports whether a payment's fee is above the agreed one by more than the rounding of the fee and
// its tax.
func (t Terms) exceeded(e statements.Entry) bool {
	agreed, known := t[e.Format.Provider]
	if !known || e.SettledCurrency != e.Currency {
		return false
	}
	unit, err := statements.FromMinor(money.Money{Amount: 1, Currency: e.Currency})
	const million = 1_000_000
	// The quotient and remainder are multiplied separately to avoid overflow.
	limit := e.Amount/million*statements.Amount(agreed.part) + e.Amount%million*statements.Amount(agreed.part)/million + agreed.fixed
	return err == nil && e.Fee > limit+2*unit
}
