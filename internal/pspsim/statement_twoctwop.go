package pspsim

import (
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/clock"
)

// books adjusts a payment's statement lines for 2C2P. A payment that was voided before settlement has no lines. A
// chargeback adds a line, unless the chargeback has been rejected.
func (a *twoctwopAPI) books(t *trade, booked []booking) []booking {
	if a.invoices[t].voided {
		return nil
	}
	if a.invoices[t].told == twoctwopChargeback {
		for _, entry := range t.entries {
			if entry.Kind == bookedDispute {
				booked = append(booked, booking{trade: t, kind: bookedDispute, at: entry.At, amount: -entry.Amount})
			}
		}
	}
	return booked
}

// paidElsewhere creates the invoice record for a payment that a test adds with Simulator.Pay.
func (a *twoctwopAPI) paidElsewhere(t *trade) {
	a.invoices[t] = &twoctwopInvoice{asked: twoctwopClaims{"userDefined2": t.attach}}
}

// twoctwopWidth is the number of columns in version 2.4 of the settlement file.
const twoctwopWidth = 67

// twoctwopTypes maps each kind of booking to its transaction type in the settlement file
// (developer.2c2p.com/docs/batch-services-reconcile-report-non-ipp).
var twoctwopTypes = map[string]string{bookedPayment: "001", bookedRefund: "005", bookedDispute: "008"}

// settlement writes the settlement file of a day and a currency, which 2C2P puts on an SFTP
// server. It has a header record (H) with the totals, then a detail record (D) for each
// transaction. The caller holds mu.
func (a *twoctwopAPI) settlement(currency, of string) string {
	const tax = 7 // percent on the fee
	var details strings.Builder
	var count int
	var amounts, fees, taxes int64
	day := clock.Now()
	record := func(cells map[int]string) string {
		all := make([]string, twoctwopWidth)
		for column, cell := range cells {
			all[column-1] = cell
		}
		return strings.Join(all, ",") + "\r\n"
	}
	number := "2C2P" + day.Format("20060102") + "01"
	for _, b := range a.booked(twoctwopName, of) {
		kind := twoctwopTypes[b.kind]
		if kind == "" || b.currency != currency {
			continue
		}
		count++
		onFee := (b.fee*tax + 50) / 100
		amounts, fees, taxes = amounts+b.amount, fees+b.fee, taxes+onFee
		invoice, refundNo := a.invoices[b.trade], b.refund.number
		if made := invoice.refunds[b.refund.ownNumber]; made != nil {
			refundNo = made.own.UserDefined1
		}
		at := b.at.In(zones[twoctwopName])
		precise := func(amount int64) string { return padDecimals(major(amount, currency)) }
		details.WriteString(record(map[int]string{
			1: number, 2: fmt.Sprint(count), 3: "D", 4: "SCB", 8: at.Format("02/01/2006"), 9: at.Format("150405"), 12: a.options.Keys.TwoCTwoPMerchantID,
			13: b.outTradeNo, 15: kind, 16: "VI", 18: precise(b.amount), 21: precise(b.fee), 22: precise(onFee),
			30: precise(b.amount - b.fee - onFee), 32: currency, 36: refundNo, 37: invoice.asked.text("userDefined2"), 45: b.tradeNo,
		}))
	}
	head := record(map[int]string{
		1: number, 2: fmt.Sprint(count), 3: "H", 4: "SCB", 8: day.Format("02/01/2006"), 9: "000000", 12: a.options.Keys.TwoCTwoPMerchantID,
		18: major(amounts, currency), 21: major(fees, currency), 22: major(taxes, currency), 30: major(amounts-fees-taxes, currency), 32: currency,
	})
	return head + details.String()
}

// padDecimals pads an amount with zeros to five decimals.
func padDecimals(amount string) string {
	whole, decimals, _ := strings.Cut(amount, ".")
	return whole + "." + decimals + strings.Repeat("0", 5-len(decimals))
}
