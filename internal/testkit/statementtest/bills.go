package statementtest

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/money"
)

// Line is a line of a trade bill (the provider's list of payments and refunds) or of a funds report (the changes to
// the merchant's balance). Amounts are in fen, and negative if the merchant pays them.
type Line struct {
	// Kind is payment, refund, fee or payout.
	Kind, At, Reference, RefundReference string
	Amount, Fee                          int64
	// ID and Balance are used only in a funds report.
	ID      int
	Balance int64
}

func yuan(fen int64) string { return money.Format(fen, "CNY") }

// Book prepares lines for a funds report: it numbers them from firstID, and sets their running balance.
func Book(firstID int, balance int64, lines ...Line) []Line {
	booked := make([]Line, len(lines))
	for i, line := range lines {
		balance += line.Amount
		line.ID, line.Balance = firstID+i, balance
		booked[i] = line
	}
	return booked
}

// TradeBill formats the lines as a trade bill of alipay or wechat, with its totals.
func TradeBill(provider string, lines ...Line) string {
	var rows strings.Builder
	counts, sums := map[string]int{}, map[string]int64{}
	for _, l := range lines {
		counts[l.Kind]++
		sums[l.Kind] += l.Amount
		if provider == "alipay" {
			fmt.Fprintf(&rows, "T%s,%[1]s,%s,%s,%s,%[4]s,%s,%s\n",
				l.Reference, map[string]string{"payment": "交易", "refund": "退款"}[l.Kind], l.At, yuan(l.Amount), l.RefundReference, yuan(-l.Fee))
		} else {
			fmt.Fprintf(&rows, "%s,T%s,%[2]s,%s,%s,%[4]s,%s,%s,%s\n", l.At, l.Reference, map[string]string{"payment": "SUCCESS", "refund": "REFUND"}[l.Kind],
				yuan(max(l.Amount, 0)), cmp.Or(l.RefundReference, "0"), yuan(max(-l.Amount, 0)), yuan(l.Fee))
		}
	}
	if provider == "alipay" {
		return fmt.Sprintf("支付宝交易号,商户订单号,业务类型,完成时间,订单金额,商家实收,退款请求号,服务费\n%s#交易合计：%d笔，商家实收共%s元\n#退款合计：%d笔，商家实收退款共%s元\n",
			&rows, counts["payment"], yuan(sums["payment"]), counts["refund"], yuan(sums["refund"]))
	}
	return fmt.Sprintf("交易时间,微信订单号,商户订单号,交易状态,应结订单金额,订单金额,商户退款单号,退款金额,手续费\n%s总交易单数,订单总金额\n%d,%s\n",
		&rows, len(lines), yuan(sums["payment"]))
}

// FundsReport writes the funds report of alipay or wechat, with its totals. As in real files, a refund line has only
// one reference: Alipay gives the payment's reference, and WeChat Pay gives the refund's.
func FundsReport(provider string, lines ...Line) string {
	var rows strings.Builder
	counts, sums := map[bool]int{}, map[bool]int64{}
	for _, l := range lines {
		in := l.Amount > 0
		counts[in]++
		sums[in] += l.Amount
		if provider == "alipay" {
			kind := map[string]string{"payment": "在线支付", "refund": "交易退款", "fee": map[bool]string{true: "退费", false: "收费"}[in], "payout": "提现"}[l.Kind]
			fmt.Fprintf(&rows, "%d,T%s,%[2]s,%s,%s,%s,%s,%s\n", l.ID, l.Reference, l.At, yuan(max(l.Amount, 0)), yuan(min(l.Amount, 0)), yuan(l.Balance), kind)
			continue
		}
		kind := map[string]string{"payment": "交易", "refund": "退款", "fee": map[bool]string{true: "退还交易手续费", false: "扣除交易手续费"}[in], "payout": "提现"}[l.Kind]
		fmt.Fprintf(&rows, "%s,T%s,%d,%s,%s,%s,%s,%[2]s\n", l.At, cmp.Or(l.RefundReference, l.Reference), l.ID, cmp.Or(kind, "扫码充值"),
			map[bool]string{true: "收入", false: "支出"}[in], yuan(max(l.Amount, -l.Amount)), yuan(l.Balance))
	}
	if provider == "alipay" {
		return fmt.Sprintf("#账号：[20880000000000020156]\n账务流水号,业务流水号,商户订单号,发生时间,收入金额,支出金额,账户余额,业务类型\n%s#支出合计：%d笔，共%s元\n#收入合计：%d笔，共%s元\n",
			&rows, counts[false], yuan(sums[false]), counts[true], yuan(sums[true]))
	}
	return fmt.Sprintf("记账时间,微信支付业务单号,资金流水单号,业务类型,收支类型,收支金额,账户结余,业务凭证号\n%s资金流水总笔数,收入金额\n%d,%s\n",
		&rows, len(lines), yuan(sums[true]))
}

// October returns the trade and funds lines of a month with three payments and 3.60 of fees. They take the balance
// from 5000.00 to 5596.40.
func October() (trades, funds []Line) {
	for i, at := range []string{"2025-10-10 10:00:00", "2025-10-10 11:00:00", "2025-10-28 12:00:00"} {
		paid := Line{Kind: "payment", At: at, Reference: fmt.Sprint("till", i), Amount: int64(i+1) * 10_000, Fee: int64(i+1) * 60}
		trades, funds = append(trades, paid), append(funds, paid, Line{Kind: "fee", At: at, Reference: paid.Reference, Amount: -paid.Fee})
	}
	return trades, Book(1, 500_000, funds...)
}

// MidnightRefund returns the lines of a refund of 50.00 that is accepted in the last seconds of October. The provider
// debits the balance in November, by 49.70, because it returns a fee of 0.30.
func MidnightRefund() (trade, funds Line) {
	trade = Line{Kind: "refund", At: "2025-10-31 23:59:58", Reference: "till2", RefundReference: "back1", Amount: -5000, Fee: -30}
	funds = trade
	funds.At, funds.Amount = "2025-11-01 00:00:02", -4970
	return trade, Book(100, 559_640, funds)[0]
}

// NovemberWithLateFee returns a month whose fees appear only in the funds report. That report books a payment and its
// fee of 12.00 in the last second of November, but the trade bill lists the payment on 1 December. The third result is
// the payment's line in December's trade bill.
func NovemberWithLateFee() (trades, funds []Line, late Line) {
	paid := Line{Kind: "payment", At: "2025-11-10 10:00:00", Reference: "till1", Amount: 10_000}
	late = Line{Kind: "payment", At: "2025-11-30 23:59:59", Reference: "till2", Amount: 200_000}
	funds = Book(1, 500_000, paid, Line{Kind: "fee", At: paid.At, Reference: paid.Reference, Amount: -60},
		late, Line{Kind: "fee", At: late.At, Reference: late.Reference, Amount: -1200})
	late.At = "2025-12-01 00:00:01"
	return []Line{paid}, funds, late
}
