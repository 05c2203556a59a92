package flagvalue

import "errors"

// SecondPayment is the value of the flag --second-payment. It stores true for "refund" and false for "case".
type SecondPayment struct{ Refund *bool }

// String implements pflag.Value.
func (g SecondPayment) String() string {
	if g.Refund != nil && *g.Refund {
		return "refund"
	}
	return "case"
}

// Set implements pflag.Value.
func (g SecondPayment) Set(text string) error {
	if text != "case" && text != "refund" {
		return errors.New("must be case or refund")
	}
	*g.Refund = text == "refund"
	return nil
}

// Type implements pflag.Value.
func (SecondPayment) Type() string { return "case|refund" }
