package wechat

import (
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/statements"
)

var statementZone = time.FixedZone("Asia/Shanghai", 8*60*60)

var statementFormats = []*statements.Format{
	// The refund bill takes its time from 退款申请时间 (refund request time), because its 交易时间 (transaction
	// time) is the time of the original payment.
	newTradeFormat(i18n.Text{"refund bill", "退款账单"}, statements.Subset, "退款申请时间", statements.RefundField, statements.RefundedField),
	newTradeFormat(i18n.Text{"trade bill", "交易账单"}, statements.WholeDays, "交易时间", statements.RefundField, statements.RefundedField),
	newTradeFormat(i18n.Text{"payment bill", "支付成功账单"}, statements.Subset, "交易时间"),
	{
		Provider: Name, Name: "fund flow bill", ChineseName: "资金账单", Funds: true, Zone: statementZone, Currency: "CNY",
		Columns: map[statements.Field][]string{
			statements.TimeField:    {"记账时间"},
			statements.KindField:    {"业务类型"},
			statements.StateField:   {"收支类型"},
			statements.IDField:      {"资金流水单号"},
			statements.NumberField:  {"业务凭证号"},
			statements.TradeField:   {"微信支付业务单号"},
			statements.AmountField:  {"收支金额"},
			statements.BalanceField: {"账户结余"},
		},
		Required: []statements.Field{
			statements.TimeField, statements.KindField, statements.StateField, statements.IDField, statements.NumberField,
			statements.TradeField, statements.AmountField,
		},
		Entry: readFundsEntry,
		Totals: statements.TableTotals(map[string]statements.Total{
			"资金流水总笔数": {Name: "entries", Count: true},
			"收入笔数":    {Name: "income", Count: true}, "收入金额": {Name: "income"},
			"支出笔数": {Name: "expenses", Count: true}, "支出金额": {Name: "expenses"},
		}),
	},
	{
		Provider: Name, Name: "order export", ChineseName: "订单导出",
		Columns:  map[statements.Field][]string{statements.TradeField: {"微信支付单号"}, statements.AmountField: {"交易金额", "订单金额"}},
		Required: []statements.Field{statements.TradeField, statements.AmountField},
		Refusal:  i18n.Text{"download the trade bill (交易账单) of type ALL instead", "请改为下载类型为 ALL 的交易账单"},
	},
}

// StatementAccount implements psp.StatementOwner.
func (p *Provider) StatementAccount() string { return p.config.MchID }

// newTradeFormat describes one type of trade bill (交易账单).
func newTradeFormat(name i18n.Text, coverage statements.Coverage, timeColumn string, required ...statements.Field) *statements.Format {
	return &statements.Format{
		Provider: Name, Name: name[i18n.English], ChineseName: name[i18n.Chinese], Coverage: coverage, Zone: statementZone, Currency: "CNY",
		Columns: map[statements.Field][]string{
			statements.TimeField:     {timeColumn},
			statements.KindField:     {"交易状态"},
			statements.AccountField:  {"商户号"},
			statements.NumberField:   {"商户订单号"},
			statements.TradeField:    {"微信订单号"},
			statements.RefundField:   {"商户退款单号"},
			statements.MarkField:     {"商户数据包"},
			statements.CurrencyField: {"货币种类"},
			statements.AmountField:   {"订单金额", "总金额"},
			statements.SettledField:  {"应结订单金额", "总金额"},
			statements.RefundedField: {"申请退款金额", "退款金额"},
			statements.OutField:      {"退款金额"},
			statements.FeeField:      {"手续费"},
		},
		Required: append(required, statements.TimeField, statements.KindField, statements.NumberField, statements.TradeField,
			statements.AmountField, statements.SettledField, statements.FeeField),
		Entry: readTradeEntry,
		Totals: statements.TableTotals(map[string]statements.Total{
			"总交易单数": {Name: "entries", Count: true}, "手续费总金额": {Name: "fees"},
			"订单总金额": {Name: "payments"}, "应结订单总金额": {Name: "settled payments"},
			"申请退款总金额": {Name: "requested refunds"}, "退款总金额": {Name: "refunds"},
		}),
	}
}

func readTradeEntry(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	settled, requested, refunded := r.Amount(statements.SettledField), r.Amount(statements.RefundedField), r.Amount(statements.OutField)
	tally.Add("entries", 0)
	tally.Add("payments", e.Amount)
	tally.Add("settled payments", settled)
	tally.Add("requested refunds", requested)
	tally.Add("refunds", refunded)
	tally.Add("fees", e.Fee)
	switch r.Text(statements.KindField) {
	case "SUCCESS":
		e.Kind, e.RefundNo, e.Settled = statements.Payment, "", settled
	case "REFUND", "REVOKED":
		if !r.Has(statements.RefundField) || !r.Has(statements.OutField) {
			return i18n.Errorf(i18n.Text{
				"a refund needs the columns 商户退款单号 and 退款金额: download the bill with all columns",
				"退款需要“商户退款单号”和“退款金额”两列：请下载包含全部列的账单",
			})
		}
		e.Kind, e.Amount, e.Settled = statements.Refund, -requested.Abs(), -refunded.Abs()
	}
	e.Coupon = e.Amount - e.Settled
	return nil
}

// fundsKinds maps the line types of the fund flow bill to entry kinds.
//
// A line of type 退款关闭 (refund closed) credits the money of a failed refund.
// The trade bill has no matching line, so the map omits that type.
var fundsKinds = map[string]statements.Kind{
	"交易": statements.Payment, "退款": statements.Refund, "提现": statements.Payout,
	"扣除交易手续费": statements.Fee, "退还交易手续费": statements.Fee,
}

func readFundsEntry(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	tally.Add("entries", 0)
	switch direction := r.Text(statements.StateField); direction {
	case "支出":
		tally.Add("expenses", e.Amount)
		e.Amount, e.Settled = -e.Amount, -e.Amount
	case "收入":
		tally.Add("income", e.Amount)
	default:
		return i18n.Errorf(i18n.Text{"收支类型: %.20q is neither 收入 nor 支出", "收支类型：%.20q 既不是收入也不是支出"}, direction)
	}
	if e.Kind = fundsKinds[r.Text(statements.KindField)]; e.Kind == statements.Refund {
		e.Number, e.RefundNo = "", e.Number
	}
	return nil
}
