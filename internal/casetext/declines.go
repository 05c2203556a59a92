package casetext

import (
	"strings"
	"sync"

	"github.com/payonce/payonce/internal/i18n"
)

// reason is one that a payment or refund failed for, with the providers' codes that mean
// it: docs/psp has the page of each.
type reason struct {
	text  i18n.Text
	codes string
}

// declines are why a payment was not made.
var declines = []reason{
	{
		i18n.Text{"There was not enough money in the account or on the card.", "买家账户或银行卡余额不足。"},
		`ACQ.BUYER_BALANCE_NOT_ENOUGH ACQ.BUYER_BANKCARD_BALANCE_NOT_ENOUGH NOTENOUGH NOT_ENOUGH insufficient_funds 4051 5007`,
	},
	{
		i18n.Text{
			"The payment is above a limit of the buyer's card or account. A smaller amount, another card or another day may work.",
			"超出买家银行卡或账户的支付限额，可更换银行卡、减少金额或改日再试。",
		},
		`ACQ.BUYER_PAYMENT_AMOUNT_DAY_LIMIT_ERROR ACQ.BUYER_PAYMENT_AMOUNT_MONTH_LIMIT_ERROR ACQ.BEYOND_PAY_RESTRICTION
		 ACQ.ERROR_BUYER_CERTIFY_LEVEL_LIMIT card_velocity_exceeded withdrawal_count_limit_exceeded 4061 4065`,
	},
	{
		i18n.Text{"The card has expired.", "银行卡已过期。"}, `expired_card 4054 4033`,
	},
	{
		i18n.Text{
			"The card's number, expiry date or security code was not right. The buyer can type it again.",
			"卡号、有效期或安全码有误，买家可重新填写。",
		},
		`incorrect_number invalid_number incorrect_cvc invalid_cvc invalid_expiry_month invalid_expiry_year incorrect_zip postal_code_invalid
		 incorrect_address 4014 4056 4076 4077 4078`,
	},
	{
		i18n.Text{"The PIN was wrong.", "支付密码错误。"}, `incorrect_pin invalid_pin offline_pin_required online_or_offline_pin_required 4055`,
	},
	{
		i18n.Text{"The PIN was wrong too often. The buyer has to ask the bank, or take another card.", "支付密码错误次数过多，请买家联系银行或更换银行卡。"},
		`pin_try_exceeded 4036 4038 4075`,
	},
	{
		i18n.Text{
			"The buyer did not pass the bank's security check (3-D Secure). Trying again may work.",
			"买家未通过银行的安全验证（3-D Secure），可重新尝试。",
		},
		`authentication_required payment_intent_authentication_failure payment_intent_action_required 0004 4081 5014`,
	},
	{
		i18n.Text{
			"The buyer's bank refused the card and gave no reason. The buyer can ask the bank, or pay another way.",
			"发卡行拒绝了付款，未说明原因。请买家联系银行或更换付款方式。",
		},
		`card_declined card_error generic_decline do_not_honor do_not_try_again call_issuer no_action_taken not_permitted try_again_later
		 approve_with_id transaction_not_allowed service_not_allowed security_violation restricted_card invalid_account
		 revocation_of_authorization revocation_of_all_authorizations stop_payment_order new_account_information_available
		 payment_method_provider_decline payment_intent_payment_attempt_failed 4001 4002 4005 4012 4057 4062 4063 ACQ.PAYMENT_FAIL`,
	},
	{
		i18n.Text{
			"The card is reported lost or stolen, or the payment looks like fraud. Tell the buyer only that the bank refused it.",
			"该卡已挂失，或付款存在欺诈嫌疑。对买家只需说明“银行拒绝了付款”。",
		},
		`lost_card stolen_card pickup_card fraudulent merchant_blacklist 4004 4007 4034 4035 4041 4043 4059 4067`,
	},
	{
		i18n.Text{
			"This card or account cannot be used for such a payment. Another card or way to pay works.",
			"该银行卡或账户不支持此类付款，请更换银行卡或付款方式。",
		},
		`card_not_supported currency_not_supported invalid_card_type payment_method_not_available ACQ.NO_PAYMENT_INSTRUMENTS_AVAILABLE
		 ACQ.ERROR_BALANCE_PAYMENT_DISABLE ACQ.MOBILE_PAYMENT_SWITCH_OFF ACQ.USER_FACE_PAYMENT_SWITCH_OFF 4031 4037 4039 4052 4053`,
	},
	{
		i18n.Text{
			"The buyer's account is restricted or does not exist. The buyer has to ask the provider, or pay another way.",
			"买家账户受限或不存在，请买家联系支付渠道或更换付款方式。",
		},
		`ACQ.BUYER_ENABLE_STATUS_FORBID ACQ.BUYER_NOT_EXIST ACCOUNTERROR ACCOUNT_ERROR 5012 5013`,
	},
	{
		i18n.Text{"The payment looked risky, and the provider stopped it.", "支付渠道认为该笔付款存在风险，已拦截。"}, `ACQ.PAYMENT_REQUEST_HAS_RISK`,
	},
	{
		i18n.Text{"The payment code was wrong or too old. Have the buyer show a new one.", "付款码错误或已过期，请买家刷新付款码后重试。"},
		`ACQ.PAYMENT_AUTH_CODE_INVALID`,
	},
	{
		i18n.Text{"The buyer cancelled the payment.", "买家取消了付款。"}, `0003 4017 4080 5010`,
	},
	{
		i18n.Text{"The buyer did not pay in time.", "买家未在规定时间内付款。"}, `5009 9020 ACQ.NOW_TIME_AFTER_EXPIRE_TIME_ERROR`,
	},
	{
		i18n.Text{"The payment was closed before anybody paid.", "付款已关闭，未收款。"}, `closed joined ORDERCLOSED ORDER_CLOSED ACQ.TRADE_HAS_CLOSE`,
	},
	{
		i18n.Text{"The buyer and the merchant are the same account.", "买家与商户为同一账户。"}, `ACQ.BUYER_SELLER_EQUAL`,
	},
	{
		i18n.Text{"Another buyer had started this payment.", "该笔付款由其他买家发起。"}, `ACQ.TRADE_BUYER_NOT_MATCH`,
	},
	{
		i18n.Text{"The amount is too small or too large for this way to pay.", "金额过小或过大，不支持该付款方式。"},
		`amount_too_small amount_too_large invalid_amount invalid_charge_amount ACQ.TOTAL_FEE_EXCEED 4013 5006 9009`,
	},
	{
		i18n.Text{
			"Your merchant account may not take this payment: a contract, a permission or a limit is in the way. Look in the provider's merchant portal.",
			"商户账号无法收取该笔付款：可能是签约、权限或限额问题，请在支付渠道的商户后台查看。",
		},
		`ACQ.ACCESS_FORBIDDEN ACQ.PARTNER_ERROR ACQ.SELLER_BEEN_BLOCKED ACQ.SELLER_NOT_EXIST ACQ.INVALID_RECEIVE_ACCOUNT
		 ACQ.MERCHANT_AGREEMENT_INVALID ACQ.MERCHANT_AGREEMENT_NOT_EXIST ACQ.MERCHANT_PERM_RECEIPT_SUSPEND_LIMIT ACQ.MERCHANT_STATUS_NOT_NORMAL
		 ACQ.BEYOND_PER_RECEIPT_RESTRICTION ACQ.BEYOND_PER_RECEIPT_DAY_RESTRICTION ACQ.BEYOND_PER_RECEIPT_SINGLE_RESTRICTION
		 NO_AUTH NOAUTH payment_method_unactivated country_unsupported 4003 5004 9059 9060 6109`,
	},
	{
		i18n.Text{"The bank could not be reached. Trying again may work.", "暂时无法连接银行，可稍后重试。"},
		`issuer_not_available processing_error reenter_transaction 4019`,
	},
	{
		i18n.Text{"It looked like the same payment once more.", "疑似重复提交的付款。"}, `duplicate_transaction`,
	},
	{
		i18n.Text{"It was a test card, or a test payment.", "使用了测试卡或测试付款。"}, `testmode_decline`,
	},
	{
		i18n.Text{"Somebody looked it up at the provider and recorded that it was refused.", "经人工在支付渠道核实，付款已被拒绝。"}, `operator`,
	},
}

// undone are why a refund was not made, or came back.
var undone = []reason{
	{
		i18n.Text{
			"Your account at the provider has too little money. Top it up, then refund again.",
			"您在支付渠道的账户余额不足，请充值后重新退款。",
		},
		`ACQ.SELLER_BALANCE_NOT_ENOUGH NOT_ENOUGH 46 48`,
	},
	{
		i18n.Text{"The buyer's card has expired or was cancelled.", "买家的银行卡已过期或已注销。"}, `expired_or_canceled_card`,
	},
	{
		i18n.Text{"The buyer's card is reported lost or stolen.", "买家的银行卡已挂失。"}, `lost_or_stolen_card`,
	},
	{
		i18n.Text{"The buyer's account no longer takes money.", "买家账户已注销或异常，无法收款。"},
		`USER_ACCOUNT_ABNORMAL ACQ.REFUND_ACCOUNT_NOT_EXIST ACQ.BUYER_NOT_EXIST ACQ.BUYER_ENABLE_STATUS_FORBID ACQ.BUYER_ERROR`,
	},
	{
		i18n.Text{"The time for refunds of this payment is over.", "该笔付款已超过可退款期限。"}, `ACQ.TRADE_HAS_FINISHED 54`,
	},
	{
		i18n.Text{"All of this payment has been refunded already.", "该笔付款已全额退款。"}, `charge_already_refunded 49`,
	},
	{
		i18n.Text{"The amount is more than what is left of the payment.", "退款金额超过可退余额。"},
		`ACQ.REASON_TRADE_REFUND_FEE_ERR ACQ.REFUND_FEE_ERROR 30 40 47`,
	},
	{
		i18n.Text{"This payment can only be refunded as a whole.", "该笔付款仅支持全额退款。"},
		`ACQ.NOT_ALLOW_PARTIAL_REFUND ACQ.REFUND_AMT_NOT_EQUAL_TOTAL 43`,
	},
	{
		i18n.Text{"The buyer disputes this payment, so it cannot be refunded. Answer the dispute instead.", "买家已对该笔付款提出拒付，无法退款，请处理拒付。"},
		`charge_disputed refund_disputed_payment`,
	},
	{
		i18n.Text{"The provider does not allow a refund of this payment.", "支付渠道不允许对该笔付款退款。"},
		`ACQ.TRADE_NOT_ALLOW_REFUND ACQ.TRADE_STATUS_ERROR ACQ.REASON_TRADE_STATUS_INVALID ACQ.REASON_TRADE_BEEN_FREEZEN
		 ACQ.ONLINE_TRADE_VOUCHER_NOT_ALLOW_REFUND charge_not_refundable 12 21 41 44`,
	},
	{
		i18n.Text{"Somebody looked it up at the provider and recorded that it was refused.", "经人工在支付渠道核实，退款已被拒绝。"}, `operator`,
	},
}

// objections are what a buyer tells the bank, in Stripe's words.
var objections = []reason{
	{i18n.Text{"the buyer did not make the payment", "非本人交易"}, `fraudulent debit_not_authorized`},
	{i18n.Text{"the goods did not arrive", "未收到商品"}, `product_not_received`},
	{i18n.Text{"the goods are not as described, or damaged", "商品与描述不符或有损坏"}, `product_unacceptable`},
	{i18n.Text{"paid twice", "重复扣款"}, `duplicate`},
	{i18n.Text{"a promised refund did not come", "未收到承诺的退款"}, `credit_not_processed`},
	{i18n.Text{"the subscription had been cancelled", "订阅已取消"}, `subscription_canceled`},
	{i18n.Text{"the buyer does not recognise the payment", "买家不认识该笔交易"}, `unrecognized`},
}

var byCode = sync.OnceValue(func() [3]map[string]i18n.Text {
	var all [3]map[string]i18n.Text
	for i, reasons := range [3][]reason{declines, undone, objections} {
		all[i] = map[string]i18n.Text{}
		for _, r := range reasons {
			for _, code := range strings.Fields(r.codes) {
				all[i][code] = r.text
			}
		}
	}
	return all
})

// explain tells a reason, or else what the provider says itself.
func explain(locale i18n.Locale, reasons map[string]i18n.Text, code, message string) string {
	if text, ok := reasons[code]; ok {
		return text[locale.Language]
	}
	switch {
	case message != "" && code != "":
		return locale.Format(i18n.Text{`The provider says: “{message}” ({code}).`, `支付渠道返回：“{message}”（{code}）。`}, i18n.Facts{"message": message, "code": code})
	case message+code != "":
		return locale.Format(i18n.Text{`The provider says: “{message}”.`, `支付渠道返回：“{message}”。`}, i18n.Facts{"message": message + code})
	}
	return ""
}

// ExplainDecline tells why a payment was not made, by its failure_code, or else by the
// provider's own message; empty where neither is known.
func ExplainDecline(locale i18n.Locale, code, message string) string {
	return explain(locale, byCode()[0], code, message)
}

// ExplainRefundFailure tells the same of a refund.
func ExplainRefundFailure(locale i18n.Locale, code, message string) string {
	return explain(locale, byCode()[1], code, message)
}

func explainDispute(locale i18n.Locale, code string) string {
	if text, ok := byCode()[2][code]; ok {
		return text[locale.Language]
	}
	return code
}

// arrivals tell when the buyer has a refund that the provider has made.
var arrivals = map[string]i18n.Text{
	"alipay": { // opendocs.alipay.com/open/6c0cdd7d_alipay.trade.refund
		"The buyer has it at once in the Alipay balance; back on a bank card it takes the bank some days.",
		"退回支付宝余额实时到账；退回银行卡以银行处理时间为准，通常需要几天。",
	},
	"wechat": { // pay.weixin.qq.com/wiki/doc/apiv3/apis/chapter3_3_10.shtml
		"The buyer has it within minutes in the WeChat balance; on a bank card after 1 to 3 working days.",
		"退回微信零钱通常几分钟内到账；退回银行卡需要 1 至 3 个工作日。",
	},
	"stripe": { // support.stripe.com/questions/customer-refund-processing-time
		"The buyer sees it on the card after 5 to 10 working days, depending on the bank.",
		"买家通常在 5 至 10 个工作日内收到退款，具体取决于发卡行。",
	},
}

// RefundArrival tells when the buyer has a refund.
func RefundArrival(locale i18n.Locale, provider string) string {
	if text, ok := arrivals[provider]; ok {
		return text[locale.Language]
	}
	return i18n.Text{"When the buyer sees it depends on the buyer's bank.", "到账时间取决于买家的银行。"}[locale.Language]
}
