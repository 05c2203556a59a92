package twoctwop

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/payonce/payonce/internal/money"
)

// decimal holds the exact text of an amount, which 2C2P sends as a JSON number or a string.
type decimal string

// UnmarshalJSON implements json.Unmarshaler. Validation is left to the money method, because not every
// response has an amount.
func (d *decimal) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		*d = decimal(text)
		return nil
	}
	var digits string
	if err := json.Unmarshal(text, &digits); err != nil {
		return fmt.Errorf("2c2p: read an amount: %w", err)
	}
	*d = decimal(digits)
	return nil
}

// orderAmount formats a payment amount with the currency's decimals, except that IDR has none at 2C2P
// (api-payment-token-request-parameter).
func orderAmount(m money.Money) (string, error) {
	text, err := m.Decimal()
	if m.Currency == noDecimals {
		text = strings.TrimSuffix(text, ".00")
	}
	return text, err
}

const noDecimals = "IDR"

// actionAmount formats an amount for 2C2P's payment maintenance API (refunds and voids). That API expects two decimals
// even if the currency has none (payment-maintenance-refund). A third decimal is undocumented, so it is sent only if
// it is not 0.
func actionAmount(m money.Money) (string, error) {
	text, err := m.Decimal()
	whole, decimals, _ := strings.Cut(text, ".")
	if len(decimals) > actionDecimals {
		decimals = decimals[:actionDecimals] + strings.TrimRight(decimals[actionDecimals:], "0")
	}
	return whole + "." + (decimals + "00")[:max(actionDecimals, len(decimals))], err
}

const actionDecimals = 2

// documentedDecimal matches 2C2P's amount type D (12,5), such as 000000002500.90000
// (api-payment-token-request-parameter).
var documentedDecimal = regexp.MustCompile(`^[0-9]{1,12}(\.[0-9]{1,5})?$`)

// money parses the amount. If it has more decimals than the currency does, the extra ones must be zeros.
func (d decimal) money(currency string) (money.Money, error) {
	text := string(d)
	if !documentedDecimal.MatchString(text) {
		return money.Money{}, errors.New("2c2p: an amount is not a decimal of up to 12 digits and 5 decimals")
	}
	if strings.Contains(text, ".") {
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return money.ParseDecimal(text, currency)
}
