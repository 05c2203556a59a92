// Package ledger checks payonce against the simulated providers' ledger, which records what really happened to the money.
// Rules compares the money of one order. Evidence checks a whole run, with its responses and merchant webhooks.
package ledger

import "github.com/payonce/payonce/internal/pspsim"

// Totals are the sums of ledger entries.
type Totals struct {
	// Charges and Refunds count entries. The other numbers are amounts.
	Charges, Refunds         int
	Paid, Refunded, Disputed int64
	// Bounced means that a refund failed after the provider had accepted it.
	Bounced, EverDisputed bool
}

// Book adds entries to the totals.
func (t *Totals) Book(entries ...pspsim.Entry) {
	for _, entry := range entries {
		switch entry.Kind {
		case "charge":
			t.Paid, t.Charges = t.Paid+entry.Amount, t.Charges+1
		case "refund":
			t.Refunded, t.Refunds = t.Refunded+entry.Amount, t.Refunds+1
		case "refund_failed":
			t.Refunded, t.Bounced = t.Refunded-entry.Amount, true
		case "dispute":
			t.Disputed, t.EverDisputed = t.Disputed+entry.Amount, true
		case "dispute_won":
			t.Disputed -= entry.Amount
		default:
			panic("unknown kind of ledger entry: " + entry.Kind)
		}
	}
}

// Kept is the amount that the buyer has not got back.
func (t *Totals) Kept() int64 { return t.Paid - t.Refunded - t.Disputed }

// Payment is a provider's trade with its totals.
type Payment struct {
	pspsim.Trade
	Totals
}

// BelongsTo reports whether this is the payment of a charge, given that charge's transaction ID and merchant reference.
func (p *Payment) BelongsTo(provider, tradeNo, reference string) bool {
	return p.Provider == provider && (p.TradeNo == tradeNo || p.OutTradeNo == reference)
}

// Account has the payments and totals of one order, or of any other group of trades.
type Account struct {
	Totals
	Payments []*Payment
}

// Group groups trades into accounts by a key, such as their order. It skips trades on which no money has moved.
func Group(trades []pspsim.Trade, key func(pspsim.Trade) string) map[string]Account {
	accounts := map[string]Account{}
	for _, t := range trades {
		if len(t.Entries) > 0 {
			account, payment := accounts[key(t)], &Payment{Trade: t}
			account.Book(t.Entries...)
			payment.Book(t.Entries...)
			account.Payments = append(account.Payments, payment)
			accounts[key(t)] = account
		}
	}
	return accounts
}
