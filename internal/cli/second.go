package cli

import "errors"

// secondPayment is the value of the flag --second-payment. It stores true for "refund" and false for "case".
type secondPayment struct{ to *bool }

// String implements pflag.Value.
func (g secondPayment) String() string {
	if g.to != nil && *g.to {
		return "refund"
	}
	return "case"
}

// Set implements pflag.Value.
func (g secondPayment) Set(text string) error {
	if text != "case" && text != "refund" {
		return errors.New("must be case or refund")
	}
	*g.to = text == "refund"
	return nil
}

// Type implements pflag.Value.
func (secondPayment) Type() string { return "case|refund" }
