package doctor

import (
	"cmp"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// asked checks all providers against a simulator and returns the finding codes by provider. The argument "ahead" is
// how far the simulator's clock is ahead of ours. If the change function is not nil, it edits our provider settings
// first.
func asked(t *testing.T, ahead time.Duration, change func(map[string]string)) map[string][]Code {
	t.Helper()
	found := map[string][]Code{}
	for name, findings := range askAccount(t, pspsim.Account{}, ahead, change) {
		for _, finding := range findings {
			found[name] = append(found[name], finding.Code)
		}
	}
	return found
}

// unclaimedKey is the API key of an anonymous Stripe sandbox, which nobody has yet added to a Stripe account with
// `stripe sandbox claim`.
const unclaimedKey = "rkcs_test_1"

// askAccount checks all providers against a simulator of the given account, and returns the findings by provider. It
// fails the test if the checks move any money.
func askAccount(t *testing.T, account pspsim.Account, ahead time.Duration, change func(map[string]string)) map[string][]Finding {
	t.Helper()
	keys := psptest.Keys(t)
	simulator := pspsim.New(pspsim.Options{Keys: keys, Account: account, Quiet: true, NotifyURL: "https://pay.example"})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(ahead).UTC().Format(http.TimeFormat))
		if r.Header.Get("Authorization") == "Bearer "+unclaimedKey {
			r.Header.Set("Authorization", "Bearer "+keys.StripeSecretKey)
		}
		simulator.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		simulator.Close()
		server.Close()
	})
	settings := keys.Environment(server.URL, "https://pay.example")
	settings["PAYONCE_ALIPAY_NOTIFY_URL"] = "https://pay.example/webhooks/alipay"
	if change != nil {
		change(settings)
	}
	found := map[string][]Finding{}
	all, err := providers.Configured(func(name string) string { return settings[name] }, nil)
	require.NoError(t, err)
	for _, provider := range all {
		report := AskProviders(t.Context(), []psp.Provider{provider})
		for _, finding := range report.Findings {
			require.NotEmpty(t, finding.Do)
			require.Contains(t, finding.What, provider.Name()+": ")
			found[provider.Name()] = append(found[provider.Name()], finding)
		}
	}
	require.Empty(t, simulator.Ledger())
	return found
}

func TestAskProviders(t *testing.T) {
	t.Parallel()
	works := asked(t, 0, nil)
	require.Len(t, works, 4)
	for name, codes := range works {
		require.Equal(t, []Code{ProviderWorks}, codes, name)
	}
	wrong := asked(t, 0, func(settings map[string]string) {
		other := psptest.OtherKeys(t)
		for _, name := range []string{"PAYONCE_ALIPAY_PRIVATE_KEY", "PAYONCE_WECHAT_PUBLIC_KEY", "PAYONCE_STRIPE_SECRET_KEY"} {
			settings[name] = other.Environment("", "")[name]
		}
		settings["PAYONCE_2C2P_BASE_URL"], settings["PAYONCE_2C2P_MAINTENANCE_URL"] = "http://"+freeport.Closed(), "http://"+freeport.Closed()+"/"
	})
	require.Equal(t, []Code{ProviderKey}, wrong["alipay"])
	require.Equal(t, []Code{ProviderPublicKey}, wrong["wechat"])
	require.Equal(t, []Code{ProviderKey}, wrong["stripe"])
	require.Contains(t, wrong["2c2p"], ProviderUnreachable)
}

func TestAskProvidersProbesPermissions(t *testing.T) {
	t.Parallel()
	forbid := func(calls ...string) pspsim.Account { return pspsim.Account{Forbidden: calls} }
	for name, test := range map[string]struct {
		account        pspsim.Account
		setting, value string
		provider       string
		code           Code
		advice         []string
	}{
		"Stripe, read-only key":         {account: forbid("stripe POST"), provider: "stripe", code: ProviderPermission, advice: []string{"write on PaymentIntents", "write on Checkout Sessions", "write on Refunds"}},
		"Stripe, no refunds":            {account: forbid("stripe POST /v1/refunds"), provider: "stripe", code: ProviderPermission, advice: []string{"write on Refunds"}},
		"Stripe, no statements":         {account: forbid("stripe GET /v1/balance_transactions"), provider: "stripe", code: ProviderPermission, advice: []string{"read on Balance Transaction Sources"}},
		"Stripe, no other reads":        {account: forbid("stripe GET /v1/charges", "stripe GET /v1/disputes", "stripe GET /v1/events"), provider: "stripe", code: ProviderPermission, advice: []string{"read on Charges", "read on Disputes", "read on Events"}},
		"Stripe, Managed Payments":      {account: pspsim.Account{ManagedPayments: true}, provider: "stripe", code: ProviderWorks, advice: []string{"payonce verify"}},
		"Stripe, unclaimed":             {forbid("stripe GET /v1/balance_transactions"), "PAYONCE_STRIPE_SECRET_KEY", unclaimedKey, "stripe", ProviderNotChecked, []string{"stripe sandbox claim"}},
		"Stripe, unclaimed, no refunds": {forbid("stripe POST /v1/refunds"), "PAYONCE_STRIPE_SECRET_KEY", unclaimedKey, "stripe", ProviderPermission, []string{"stripe sandbox claim"}},
		"Stripe, combined row":          {account: forbid("stripe POST /v1/refunds"), provider: "stripe", code: ProviderPermission, advice: []string{"Charges and Refunds"}},
		"Alipay, registered today":      {account: pspsim.Account{AlipayRegisteredAt: time.Now()}, provider: "alipay", code: ProviderWorks, advice: []string{"payonce verify"}},
		"Alipay, no payment yet":        {account: pspsim.Account{AlipayBillCode: "TYPE_NOT_SUPPORTED"}, provider: "alipay", code: ProviderNotChecked, advice: []string{"first payment"}},
		"Alipay, no product":            {account: forbid("alipay alipay.trade.precreate"), provider: "alipay", code: ProviderContract, advice: []string{"订单码支付"}},
		"Alipay, order code":            {account: pspsim.Account{AlipayQRProduct: "QR_CODE_OFFLINE"}, provider: "alipay", code: ProviderContract, advice: []string{"(qr_product_code in a merchants file) to QR_CODE_OFFLINE"}},
		"Alipay, order code set":        {pspsim.Account{AlipayQRProduct: "QR_CODE_OFFLINE"}, "PAYONCE_ALIPAY_QR_PRODUCT_CODE", "QR_CODE_OFFLINE", "alipay", ProviderWorks, []string{"payonce verify"}},
		"Alipay, face to face":          {pspsim.Account{AlipayQRProduct: "FACE_TO_FACE_PAYMENT"}, "PAYONCE_ALIPAY_QR_PRODUCT_CODE", "QR_CODE_OFFLINE", "alipay", ProviderContract, []string{"to FACE_TO_FACE_PAYMENT"}},
		"Alipay, no data":               {account: forbid("alipay alipay.data"), provider: "alipay", code: ProviderPermission, advice: []string{"accountlog.query", "bill.downloadurl.query"}},
		"Alipay, no refunds":            {account: forbid("alipay alipay.trade.refund", "alipay alipay.trade.close"), provider: "alipay", code: ProviderPermission, advice: []string{"alipay.trade.close", "alipay.trade.refund"}},
		"Alipay, no notify URL":         {setting: "PAYONCE_ALIPAY_NOTIFY_URL", provider: "alipay", code: ProviderWebhook, advice: []string{"PAYONCE_ALIPAY_NOTIFY_URL"}},
		"Alipay, another path":          {setting: "PAYONCE_ALIPAY_NOTIFY_URL", value: "https://pay.example:81/notify", provider: "alipay", code: ProviderWebhook, advice: []string{"/webhooks/alipay"}},
		"WeChat Pay, no refunds":        {account: forbid("wechat POST /v3/refund"), provider: "wechat", code: ProviderPermission, advice: []string{"refunds"}},
		"WeChat Pay, no bills":          {account: forbid("wechat GET /v3/bill/fundflowbill"), provider: "wechat", code: ProviderPermission, advice: []string{"fundflowbill"}},
		"2C2P, another path":            {setting: "PAYONCE_2C2P_NOTIFY_URL", value: "https://pay.example/webhooks/alipay", provider: "2c2p", code: ProviderWebhook, advice: []string{"/webhooks/2c2p"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found := askAccount(t, test.account, 0, func(settings map[string]string) { settings[test.setting] = test.value })[test.provider]
			require.Len(t, found, len(test.advice), "%+v", found)
			for i, finding := range found {
				require.Equal(t, test.code, finding.Code, "%+v", finding)
				require.Contains(t, finding.Do, test.advice[i])
				if finding.Code == ProviderPermission {
					require.Contains(t, finding.What, "request ID ")
				}
			}
		})
	}
}

// A wrong clock is reported as a clock problem, not as the rejected signature that it
// causes.
func TestAskProvidersAtAnotherTime(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
		for name, codes := range asked(t, ahead, func(settings map[string]string) {
			settings["PAYONCE_ALIPAY_PRIVATE_KEY"] = settings["PAYONCE_WECHAT_PRIVATE_KEY"]
		}) {
			require.Equal(t, []Code{ProviderClock}, codes, name)
		}
	}
}

// complains is a fake provider whose Check always returns the given trouble.
type complains struct {
	psp.Provider
	trouble psp.Trouble
}

func (c complains) Name() string                        { return "alipay" }
func (c complains) Check(context.Context) []psp.Trouble { return []psp.Trouble{c.trouble} }

func TestEachTroubleIsAFinding(t *testing.T) {
	t.Parallel()
	for kind, code := range map[psp.TroubleKind]Code{
		psp.TroubleOther: ProviderAnswer, psp.TroubleUnreachable: ProviderUnreachable, psp.TroubleClock: ProviderClock,
		psp.TroubleKey: ProviderKey, psp.TroubleProviderKey: ProviderPublicKey, psp.TroubleCertificate: ProviderCertificate,
		psp.TroubleAccount: ProviderAccount, psp.TroubleContract: ProviderContract,
	} {
		for _, do := range []string{"", "look there"} {
			report := AskProviders(t.Context(), []psp.Provider{complains{trouble: psp.Trouble{Kind: kind, What: "this is so", Do: do}}})
			require.Equal(t, []Finding{{
				Code: code, Severity: catalogue[code].severity, What: "alipay: this is so", Why: catalogue[code].why, Do: cmp.Or(do, catalogue[code].do),
			}}, report.Findings)
		}
	}
}
