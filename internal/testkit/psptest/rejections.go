package psptest

// CardRejections lists values for pspsim.Fault.Code: documented error codes with which Stripe or 2C2P
// definitely rejects the operation.
func CardRejections(provider, op string) []string {
	return map[[2]string][]string{
		{"stripe", "charge"}: {"charge_exceeds_transaction_limit", "amount_too_large"},
		{"stripe", "refund"}: {"balance_insufficient", "charge_not_refundable"},
		{"2c2p", "charge"}:   {"9010", "9059"},
		{"2c2p", "refund"}:   {"44", "46"},
	}[[2]string{provider, op}]
}

// WalletRejections lists values for pspsim.Fault.Code: documented error codes with which Alipay or WeChat Pay
// definitely rejects a charge or a refund.
func WalletRejections(provider, op string) []string {
	return map[[2]string][]string{
		{"alipay", "charge"}: {
			"ACQ.ACCESS_FORBIDDEN", "ACQ.MERCHANT_PERM_RECEIPT_DAY_LIMIT", "ACQ.RISK_MERCHANT_IP_NOT_EXIST",
		},
		{"alipay", "refund"}: {
			"ACQ.SELLER_BALANCE_NOT_ENOUGH", "ACQ.TRADE_NOT_ALLOW_REFUND", "ACQ.OVERDRAFT_AGREEMENT_NOT_MATCH",
		},
		{"wechat", "charge"}: {"NO_AUTH", "TRADE_ERROR"},
		{"wechat", "refund"}: {"NOT_ENOUGH", "USER_ACCOUNT_ABNORMAL", "TRADE_OVERDUE"},
	}[[2]string{provider, op}]
}
