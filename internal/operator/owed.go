package operator

// StateOwed selects the payments whose buyers are owed money. See OrderLine.Owed.
const StateOwed = "owed"

// Account is what has become of one payment, the order's own or an extra one. Amounts are in minor units. The SQL type
// payments.payment_account documents them.
type Account struct {
	ChargeID   string `json:"charge_id"`
	Provider   string `json:"provider"`
	Paid       int64  `json:"paid"`
	Promised   int64  `json:"promised"`
	Refunded   int64  `json:"refunded"`
	Returned   int64  `json:"returned"`
	Underway   int64  `json:"underway"`
	WrittenOff int64  `json:"written_off"`
	Refundable int64  `json:"refundable"`
	// Owed is 0 while Hold is set, because the amount is then unknown. Awaited is the part that payonce keeps sending.
	Owed    int64  `json:"owed"`
	Awaited int64  `json:"awaited"`
	Hold    string `json:"hold,omitempty"`
}

// MayBeRepaid reports whether the provider has returned an unknown amount of the payment.
func (a Account) MayBeRepaid() bool {
	return a.Hold == "refunded_at_provider" || a.Hold == "unconfirmed"
}

// FindAccount returns the account of one of the order's payments. It is empty if there is no such payment.
func (o Order) FindAccount(chargeID string) Account {
	for _, account := range o.Payments {
		if account.ChargeID == chargeID {
			return account
		}
	}
	return Account{}
}

// KnowsRemainder reports whether payonce knows what is left of the order's own payment.
func (o Order) KnowsRemainder() bool { return !o.FindAccount(orEmpty(o.PaidChargeID)).MayBeRepaid() }

// SumOwed adds up the debts of the order's payments.
func (o Order) SumOwed() (sum int64) {
	for _, account := range o.Payments {
		sum += account.Owed
	}
	return sum
}

// AwaitsAcceptance reports whether m is the automatic refund of an extra payment, and its provider has yet to accept
// it.
func (m Movement) AwaitsAcceptance() bool {
	return m.Origin == "automatic" && (m.Status == "processing" || m.Status == "in_doubt")
}
