package pspsim

// Environment returns the variables that configure payonce for a simulator at
// the given address, such as http://127.0.0.1:9090. server is the address of the
// payonce server that receives WeChat Pay's and 2C2P's webhooks. The other
// providers send theirs to Options.NotifyURL.
func (k *Keys) Environment(simulator, server string) map[string]string {
	return map[string]string{
		"PAYONCE_ALIPAY_APP_ID":      k.AlipayAppID,
		"PAYONCE_ALIPAY_PRIVATE_KEY": k.AlipayMerchantPrivateKey,
		"PAYONCE_ALIPAY_PUBLIC_KEY":  k.AlipayPublicKey,
		"PAYONCE_ALIPAY_GATEWAY_URL": simulator + "/alipay/gateway.do",

		"PAYONCE_WECHAT_MCH_ID":        k.WeChatMchID,
		"PAYONCE_WECHAT_APP_ID":        k.WeChatAppID,
		"PAYONCE_WECHAT_API_V3_KEY":    k.WeChatAPIv3Key,
		"PAYONCE_WECHAT_PRIVATE_KEY":   k.WeChatMerchantPrivateKey,
		"PAYONCE_WECHAT_CERT_SERIAL":   k.WeChatMerchantSerial,
		"PAYONCE_WECHAT_PUBLIC_KEY":    k.WeChatPublicKey,
		"PAYONCE_WECHAT_PUBLIC_KEY_ID": k.WeChatPublicKeyID,
		"PAYONCE_WECHAT_BASE_URL":      simulator + "/wechat",
		"PAYONCE_WECHAT_NOTIFY_URL":    server + "/webhooks/wechat",

		"PAYONCE_STRIPE_SECRET_KEY":     k.StripeSecretKey,
		"PAYONCE_STRIPE_WEBHOOK_SECRET": k.StripeWebhookSecret,
		"PAYONCE_STRIPE_BASE_URL":       simulator + "/stripe",

		"PAYONCE_2C2P_MERCHANT_ID":     k.TwoCTwoPMerchantID,
		"PAYONCE_2C2P_SECRET_KEY":      k.TwoCTwoPSecretKey,
		"PAYONCE_2C2P_PRIVATE_KEY":     k.TwoCTwoPMerchantPrivateKey,
		"PAYONCE_2C2P_PUBLIC_KEY":      k.TwoCTwoPPublicKey,
		"PAYONCE_2C2P_TIME_ZONE":       "+08:00",
		"PAYONCE_2C2P_NOTIFY_URL":      server + "/webhooks/2c2p",
		"PAYONCE_2C2P_BASE_URL":        simulator + "/2c2p",
		"PAYONCE_2C2P_MAINTENANCE_URL": simulator + "/2c2p/PaymentAction/2.0/action",
	}
}

// Configure returns Environment as the lookup function that providers.Configured
// takes.
func (k *Keys) Configure(simulator, server string) func(name string) string {
	environment := k.Environment(simulator, server)
	return func(name string) string { return environment[name] }
}
