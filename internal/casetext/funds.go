package casetext

import (
	"maps"

	"github.com/payonce/payonce/internal/i18n"
)

func init() { maps.Copy(cases, fundsCases) }

// fundsCases has the texts for the cases about discrepancies within a provider's own reports.
var fundsCases = map[string]advice{
	"unknown_funds": {
		title: i18n.Text{"Only in the funds report", "仅见于资金账单"},
		happened: i18n.Text{
			"{provider}'s funds report[ of {day}] has a payment or refund[ of {amount}] that its trade bill lacks.",
			"{provider}[ {day}]的资金账单中有一笔收款或退款[{amount}]，交易账单中没有。",
		},
		todo: i18n.Text{
			"Look the transaction[ {trade_no}] up in {portal}.\nIf the trade bill is incomplete, import it again. Otherwise book the amount and resolve this case.",
			"请在{portal}查询该笔交易[（交易号{trade_no}）]。\n若交易账单不完整，请重新导入；否则请入账后关闭本事项。",
		},
	},
	"missing_funds": {
		title: i18n.Text{"Not in the funds report", "资金账单中无此记录"},
		happened: i18n.Text{
			"{provider}'s trade bill[ of {day}] has a payment or refund[ of {known} after fees] that never changed the balance.",
			"{provider}[ {day}]的交易账单中有一笔收款或退款[（扣除手续费后{known}）]，但余额没有相应变动。",
		},
		todo: i18n.Text{
			"Look the transaction[ {trade_no}] up in {portal}. This case closes by itself if a later funds report has it.",
			"请在{portal}查询该笔交易[（交易号{trade_no}）]。若之后的资金账单中出现该笔记录，本事项会自动关闭。",
		},
	},
	"funds_mismatch": {
		title: i18n.Text{"The two reports disagree", "两份账单金额不一致"},
		happened: i18n.Text{
			"{provider}'s funds report[ of {day}] and its trade bill disagree on a transaction[: {amount} and {known} after fees].",
			"{provider}[ {day}]的资金账单与交易账单对同一笔交易的金额不一致[：扣除手续费后分别为{amount}和{known}]。",
		},
		todo: i18n.Text{
			"Compare the amount and the fee of the transaction[ {trade_no}] in {portal}, and import the corrected report.",
			"请在{portal}核对该笔交易[（交易号{trade_no}）]的金额和手续费，并导入更正后的账单。",
		},
	},
	"balance_gap": {
		title: i18n.Text{"Gap in the running balance", "余额不连续"},
		happened: i18n.Text{
			"The balance in {provider}'s funds report[ of {day}] changes[ by {amount}] without a line.",
			"{provider}[ {day}]的资金账单中，余额发生了变动[{amount}]，但没有对应的明细。",
		},
		todo: i18n.Text{
			"A line is missing[ before transaction {trade_no}]. Download the funds report again from {portal}, and import it.",
			"[交易号{trade_no}之前]缺少明细。请从{portal}重新下载资金账单并导入。",
		},
	},
	"opening_gap": {
		title: i18n.Text{"Opening balance does not follow", "期初余额与上期期末不符"},
		happened: i18n.Text{
			"The opening balance in {provider}'s funds report[ of {day}] differs from the previous closing balance[ by {amount}].",
			"{provider}[ {day}]资金账单的期初余额与上期期末余额不符[，相差{amount}]。",
		},
		todo: i18n.Text{
			"Download the funds reports since the previous balance from {portal}, also for days that were declared empty. If a report is of another account, undo its import.",
			"请从{portal}下载上期期末以来的资金账单，包括已声明无交易的日期。若某份账单属于其他账户，请撤销该次导入。",
		},
	},
}
