package alipay

import (
	"regexp"
	"time"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/statements"
)

var statementZone = time.FixedZone("Asia/Shanghai", 8*60*60)

var statementFormats = []*statements.Format{
	{
		Provider: Name, Name: "trade bill", ChineseName: "业务明细", Zone: statementZone, Currency: "CNY",
		Columns: map[statements.Field][]string{
			statements.TimeField:    {"完成时间"},
			statements.KindField:    {"业务类型"},
			statements.NumberField:  {"商户订单号"},
			statements.TradeField:   {"支付宝交易号", "交易号"},
			statements.RefundField:  {"退款批次号/请求号", "退款批次号", "退款请求号"},
			statements.AmountField:  {"订单金额"},
			statements.SettledField: {"商家实收"},
			statements.FeeField:     {"服务费"},
		},
		Required: []statements.Field{
			statements.TimeField, statements.KindField, statements.NumberField, statements.TradeField,
			statements.AmountField, statements.SettledField,
		},
		FreeText: []string{"商品名称", "对方账户", "券名称"}, Times: []string{"创建时间", "完成时间"},
		Title: readBillTitle, Entry: readTradeEntry,
		Totals: statements.SentenceTotals(map[string]*regexp.Regexp{
			"payments": totalPattern("交易合计", "商家实收"), "refunds": totalPattern("退款合计", "商家实收退款"),
		}),
	},
	{
		Provider: Name, Name: "account bill", ChineseName: "账务明细", Funds: true, Zone: statementZone, Currency: "CNY",
		Columns: map[statements.Field][]string{
			statements.TimeField:    {"发生时间"},
			statements.KindField:    {"业务类型"},
			statements.IDField:      {"账务流水号"},
			statements.NumberField:  {"商户订单号"},
			statements.TradeField:   {"业务流水号"},
			statements.InField:      {"收入金额"},
			statements.OutField:     {"支出金额"},
			statements.BalanceField: {"账户余额"},
		},
		Required: []statements.Field{
			statements.TimeField, statements.KindField, statements.IDField, statements.NumberField, statements.TradeField,
			statements.InField, statements.OutField,
		},
		FreeText: []string{"商品名称", "对方账号"}, Times: []string{"发生时间"},
		Title: readBillTitle, Entry: readFundsEntry,
		Totals: statements.SentenceTotals(map[string]*regexp.Regexp{
			"income": totalPattern("收入合计", ""), "expenses": totalPattern("支出合计", ""),
		}),
	},
	{ // The same lines, as the merchant portal exports them. It has no totals.
		Provider: Name, Name: "account export", ChineseName: "资金明细", Funds: true, Zone: statementZone, Currency: "CNY",
		Columns: map[statements.Field][]string{
			statements.TimeField:    {"入账时间"},
			statements.KindField:    {"账务类型"},
			statements.IDField:      {"支付宝流水号"},
			statements.NumberField:  {"商户订单号"},
			statements.TradeField:   {"支付宝交易号"},
			statements.InField:      {"收入"},
			statements.OutField:     {"支出"},
			statements.BalanceField: {"账户余额"},
		},
		Required: []statements.Field{
			statements.TimeField, statements.KindField, statements.IDField, statements.NumberField, statements.TradeField,
			statements.InField, statements.OutField, statements.BalanceField,
		},
		Title: readExportTitle, Entry: readExportEntry,
	},
}

// StatementAccount implements psp.StatementOwner.
func (p *Provider) StatementAccount() string { return p.config.SellerID }

// totalPattern matches a line such as #交易合计：3笔，商家实收共168.00元.
func totalPattern(label, amount string) *regexp.Regexp {
	return regexp.MustCompile(`^,*#?\s*` + label + `[:：]\s*(\d+)\s*笔.*?` + amount + `共\s*(-?[\d.,]+)\s*元`)
}

var (
	// In a bill's title, the account number is the seller ID followed by a currency number. billAccount captures only
	// the seller ID.
	billAccount = regexp.MustCompile(`账号[:：]\[(2088\d{12})`)
	billPeriod  = regexp.MustCompile(`起始日期[:：]\[(\S+) 00:00:00\].*终止日期[:：]\[(\S+) 00:00:00\]`)
)

func readBillTitle(line string) (account string, period statements.Period) {
	if found := billAccount.FindStringSubmatch(line); found != nil {
		account = found[1]
	}
	if found := billPeriod.FindStringSubmatch(line); found != nil {
		first, errFirst := time.Parse("2006年01月02日", found[1])
		end, errEnd := time.Parse("2006年01月02日", found[2])
		if errFirst == nil && errEnd == nil && end.After(first) && !end.After(first.AddDate(1, 0, 0)) {
			period = statements.Period{First: first, Last: end.AddDate(0, 0, -1)}
		}
	}
	return account, period
}

var (
	exportAccount = regexp.MustCompile(`账号[:：].*\[(2088\d{12})`)
	exportPeriod  = regexp.MustCompile(`起始日期[:：](\S+) (\S{8}).*终止日期[:：](\S+) (\S{8})`)
)

// readExportTitle reads the account and period from the title of a portal export. An export may begin and end at any
// time of day. If it covers only part of its first or last day, that day is left out of the returned period.
func readExportTitle(line string) (account string, period statements.Period) {
	if found := exportAccount.FindStringSubmatch(line); found != nil {
		account = found[1]
	}
	if found := exportPeriod.FindStringSubmatch(line); found != nil {
		first, errFirst := time.Parse(time.DateOnly, found[1])
		last, errLast := time.Parse(time.DateOnly, found[3])
		if found[2] != "00:00:00" {
			first = first.AddDate(0, 0, 1)
		}
		if found[4] != "23:59:59" {
			last = last.AddDate(0, 0, -1)
		}
		if errFirst == nil && errLast == nil && !last.Before(first) && last.Before(first.AddDate(1, 0, 0)) {
			period = statements.Period{First: first, Last: last}
		}
	}
	return account, period
}

func readTradeEntry(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	received := r.Amount(statements.SettledField)
	switch r.Text(statements.KindField) {
	case "交易":
		e.Kind, e.Amount, e.Settled, e.Fee = statements.Payment, e.Amount.Abs(), received.Abs(), e.Fee.Abs()
		tally.Add("payments", received)
	case "退款":
		e.Kind, e.Amount, e.Settled, e.Fee = statements.Refund, -e.Amount.Abs(), -received.Abs(), -e.Fee.Abs()
		tally.Add("refunds", received)
		if !r.Has(statements.RefundField) {
			e.MissingColumns = i18n.Errorf(i18n.Text{"退款批次号/请求号: download the bill with all columns", "退款批次号/请求号：请下载包含全部列的账单"})
		}
	}
	e.Coupon = e.Amount - e.Settled
	return nil
}

var fundsKinds = map[string]statements.Kind{
	"在线支付": statements.Payment, "交易付款": statements.Payment, "交易退款": statements.Refund,
	"收费": statements.Fee, "退费": statements.Fee, "提现": statements.Payout,
}

func readFundsEntry(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	if r.Text(statements.InField) == "" && r.Text(statements.OutField) == "" {
		return i18n.Errorf(i18n.Text{"收入金额 and 支出金额 are empty", "收入金额和支出金额均为空"})
	}
	in, out := r.Amount(statements.InField), r.Amount(statements.OutField)
	if in != 0 {
		tally.Add("income", in)
	} else {
		tally.Add("expenses", out)
	}
	e.Kind, e.Amount, e.Settled = fundsKinds[r.Text(statements.KindField)], in-out.Abs(), in-out.Abs()
	if e.Kind == statements.Payment && e.Amount < 0 || e.Kind == statements.Refund && e.Amount > 0 {
		e.Kind = statements.Other // the merchant's own purchase, or its refund
	}
	return nil
}

func readExportEntry(r statements.Row, e *statements.Entry, tally *statements.Tally) error {
	err := readFundsEntry(r, e, tally)
	if r.Text(statements.KindField) == "退款" && e.Amount < 0 {
		e.Kind = statements.Refund
	}
	return err
}
