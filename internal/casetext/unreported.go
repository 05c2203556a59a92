package casetext

import "github.com/payonce/payonce/internal/i18n"

// UnreportedChange is a kind of change that payonce cannot recover from the providers. If the database loses commits,
// a person must repeat such changes.
type UnreportedChange struct {
	// What tells the operator how to repeat the change. It appears in the output of `payonce recover` and in docs/failover.md.
	What string
	// check tells an operator what to verify before repaying a buyer. It is set only if losing this kind of change
	// could make someone repay the buyer twice. After the database has lost commits, any advice that involves repaying
	// a buyer starts with this text.
	check i18n.Text
}

// UnreportedChanges lists every UnreportedChange, in the order in which a person should repeat them.
var UnreportedChanges = []UnreportedChange{
	{What: "Redo your API key revocations, because the revoked keys work again. Replace any API key that is missing from payonce apikey list."},
	{What: "Repeat imports of another system's charges. Until you have, a retry of such an order is charged again."},
	{
		What: "Before any refund, record repayments again (money returned outside the provider), and their reversals. Use your bank's records.",
		check: i18n.Text{
			"Check your own bank transfers and tickets first: the database may have lost the record of a repayment, which no provider can show. " +
				"If the buyer has been repaid, pay nothing more. Record that repayment again if it was recorded before, and otherwise close this case.",
			"请先核对您自己的银行转账和工单：数据库可能丢失了线下退款的记录，支付渠道无法显示这类退款。" +
				"如果已经退款给买家，请勿再付款。此前登记过的线下退款请重新登记，否则请关闭本事项。",
		},
	},
	{What: "Repeat manual actions: resolving cases; resolving, releasing or forgetting idempotency keys; " +
		"and ending charges."},
	{What: "Repeat order cancellations and refusals."},
	{What: "Resend each refund, unless you have repaid the buyer in another way. Use the same amount, and the same key or refund_id. " +
		"Refunds at Stripe and 2C2P can get 503 for 10 minutes."},
	{What: "Import WeChat Pay's statements for the lost period, because WeChat Pay cannot list lost refunds. " +
		"Until you have, check WeChat Pay's merchant platform before you send a new refund."},
	{What: "Repeat POST /v1/orders to restore the items and metadata of recovered orders."},
	{What: "Repeat erasures, because the erased personal data is back."},
	{What: "Repeat stock changes."},
	{What: "Redo your work on provider statements: imports, undone imports, days marked as empty, and months signed off or reopened."},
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
