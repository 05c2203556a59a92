package reconciliation

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/statements"
)

// Terms is the fee schedule: the highest agreed fee for each kind of payment.
type Terms map[termScope]term

// termScope selects payments. An empty currency or country matches every payment that has no more specific term.
type termScope struct{ provider, currency, country string }

// term is a rate, in millionths of the amount, plus a fixed fee for each payment.
type term struct {
	part  int64
	fixed statements.Amount
}

var scopeSyntax = regexp.MustCompile(`^([^/]*)(?:/([a-z]{3}))?(?:/([a-z]{2}))?$`)

// ParseTerms reads a fee schedule such as alipay=0.6%,stripe/USD=4.4%+0.30,stripe/USD/US=2.9%+0.30. A provider's
// name may be followed by a currency, by the country that issued the card, or by both.
func ParseTerms(text string) (Terms, error) {
	terms := Terms{}
	for each := range strings.SplitSeq(text, ",") {
		if each = strings.TrimSpace(each); each == "" {
			continue
		}
		selector, fee, _ := strings.Cut(each, "=")
		part, fixed, _ := strings.Cut(fee, "+")
		percent, hasPercent := strings.CutSuffix(strings.TrimSpace(part), "%")
		rate, errRate := statements.ParseAmount(percent)
		sum, errSum := statements.ParseAmount(fixed)
		names := scopeSyntax.FindStringSubmatch(strings.ToLower(strings.TrimSpace(selector)))
		if names == nil || !hasPercent || errRate != nil || errSum != nil || rate < 0 || sum < 0 || percent == "" {
			return nil, fmt.Errorf("%q is not a fee: write it as alipay=0.6%%, stripe/USD=4.4%%+0.30 or, for cards of one country, stripe/USD/US=2.9%%+0.30", each)
		}
		scope := termScope{names[1], strings.ToUpper(names[2]), strings.ToUpper(names[3])}
		if scope.currency != "" {
			if _, err := sum.Minor(scope.currency); err != nil {
				return nil, fmt.Errorf("%q is not a fee: %w", each, err)
			}
		}
		terms[scope] = term{part: int64(rate) / 10, fixed: sum}
	}
	return terms, nil
}

// findExceeded returns a payment's agreed fee, and whether the actual fee is higher. An excess of up to two minor
// units, such as cents, does not count, because the provider rounds both the fee and its tax.
func (t Terms) findExceeded(e statements.Entry) (agreed statements.Amount, exceeded bool) {
	if len(t) == 0 || e.Kind != statements.Payment || e.Amount <= 0 || e.SettledCurrency != e.Currency {
		return 0, false
	}
	unit, err := statements.FromMinor(money.Money{Amount: 1, Currency: e.Currency})
	if err != nil {
		return 0, false
	}
	agreed, known := t.computeFee(e, e.CardCountry, unit)
	if e.CardCountry == "" { // the card may be from any country, so allow the highest fee
		for scope := range t {
			if fee, ok := t.computeFee(e, scope.country, unit); ok {
				agreed = max(agreed, fee)
			}
		}
	}
	return (agreed + unit/2) / unit * unit, known && e.Fee > agreed+2*unit
}

// computeFee applies the most specific term. A term for the currency takes precedence over a term for the country,
// because a fixed fee makes sense only in a particular currency.
func (t Terms) computeFee(e statements.Entry, country string, unit statements.Amount) (statements.Amount, bool) {
	for _, currency := range []string{e.Currency, ""} {
		for _, country := range []string{country, ""} {
			agreed, found := t[termScope{e.Format.Provider, currency, country}]
			if !found {
				continue
			}
			const million = 1_000_000
			// The quotient and remainder are multiplied separately to avoid overflow.
			part := e.Amount/million*statements.Amount(agreed.part) + e.Amount%million*statements.Amount(agreed.part)/million
			// Return false if the fixed fee has more decimals than the currency, such as 0.30 for yen.
			return part + agreed.fixed, agreed.fixed%unit == 0
		}
	}
	return 0, false
}
