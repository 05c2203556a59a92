package casetext

import "github.com/payonce/payonce/internal/i18n"

// UnreportedChange is a kind of change that payonce cannot recover from the providers. If the database loses commits,
// a person must repeat such changes.
type UnreportedChange struct {
	// What describes the change in the output of `payonce recover` and in the runbook.
	What string
	// check tells an operator what to verify before repaying a buyer. It is set only if losing this kind of change
	// could lead to a second repayment. After the database has lost commits, it becomes the first step of any advice
	// that may repay the buyer.
	check i18n.Text
}

// UnreportedChanges lists every UnreportedChange, in the order in which a person should repeat them.
var UnreportedChanges = []UnreportedChange{
	{What: "API key revocations, because a revoked key works again, and new API keys (payonce apikey list)"},
	{
		What: "recorded repayments and their reversals, from your bank's records and before any refund",
		check: i18n.Text{
			"Check your own bank transfers and tickets first: the database may have lost the record of a repayment, which no provider can show. " +
				"If the buyer has been repaid, pay nothing more. Record that repayment again if it was recorded before, and otherwise close this case.",
			"请先核对您自己的银行转账和工单：数据库可能丢失了线下退款的记录，支付渠道无法显示这类退款。" +
				"如果已经退款给买家，请勿再付款。此前登记过的线下退款请重新登记，否则请关闭本事项。",
		},
	},
	{What: "case resolutions, keys resolved or released by hand, and charges ended by hand"},
	{What: "order cancellations"},
	{What: "refunds that you have not repaid in another way, with the same amount and key or refund_id (at Stripe and 2C2P they can get 503 for 10 minutes)"},
	{What: "the import of WeChat Pay's statements for that time. Its lost refunds show nowhere else, so until then check its platform before any other refund"},
	{What: "POST /v1/orders, which restores the items and metadata of a recovered order"},
	{What: "erasures of personal data, because erased data is back"},
	{What: "stock changes"},
	{What: "statement imports, undone imports, days declared empty, sign-offs and reopened months"},
}

// addLossChecks prepends steps to a case's advice, for use after the database has lost commits. The steps tell the
// operator what to verify before repaying the buyer.
func addLossChecks(todo i18n.Text) (checked i18n.Text) {
	for language, steps := range todo {
		for _, change := range UnreportedChanges {
			if check := change.check[language]; check != "" {
				checked[language] += check + "\n"
			}
		}
		checked[language] += steps
	}
	return checked
}
