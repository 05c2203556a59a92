//go:build slow

package verify_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/verify"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// setup describes how a test installation differs from a correctly configured one.
type setup struct {
	provider string
	sim      pspsim.Options
	// settings override the provider's settings. In a value, "other" is replaced by the same setting of another
	// account, and "shop" by the shop's URL.
	settings           map[string]string
	fault              *pspsim.Fault
	skew               time.Duration
	blocked, unwelcome bool // the webhook path is blocked; the shop rejects the events
	listed             bool
	// hidesIntents makes Stripe's list of PaymentIntents empty.
	hidesIntents bool
	listLag      time.Duration
	// losesRefund replaces the response to a refund by 504, after the refund was made.
	losesRefund bool
}

// unclaimedKey is the API key of a Stripe sandbox that is not yet attached to a Stripe account.
const unclaimedKey = "rkcs_test_1"

type installation struct {
	options   verify.Options
	simulator *pspsim.Simulator
	events    chan string
	// handled gets a value when the server has responded to a provider webhook.
	handled chan bool
}

func install(t *testing.T, s setup) *installation {
	t.Helper()
	keys := psptest.Keys(t)
	other := psptest.OtherKeys(t)
	in := &installation{events: make(chan string, 100), handled: make(chan bool, 100)}
	front := httptest.NewUnstartedServer(nil)
	url := "http://" + front.Listener.Addr().String()
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if in.events <- string(body); s.unwelcome {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(shop.Close)
	s.sim.Keys, s.sim.NotifyURL = keys, strings.Replace(cmp.Or(s.sim.NotifyURL, url), "shop", shop.URL, 1)
	in.simulator = pspsim.New(s.sim)
	in.simulator.SetListLag(s.provider, s.listLag)
	handler := in.simulator.Handler()
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(s.skew).UTC().Format(http.TimeFormat))
		if r.Header.Get("Authorization") == "Bearer "+unclaimedKey {
			r.Header.Set("Authorization", "Bearer "+keys.StripeSecretKey)
		}
		if s.hidesIntents && r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/v1/payment_intents") {
			_, _ = io.WriteString(w, `{"object": "list", "data": []}`)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(provider.Close)
	if s.fault != nil {
		require.NoError(t, in.simulator.Arm(*s.fault))
	}
	env, account := keys.Environment(provider.URL, url), ""
	env["PAYONCE_ALIPAY_NOTIFY_URL"] = url + "/webhooks/alipay"
	if s.listed {
		account, env["PAYONCE_WECHAT_NOTIFY_URL"] = "tea", url+"/webhooks/wechat/tea"
	}
	for key, value := range s.settings {
		name := providers.Variable(s.provider, key)
		env[name] = strings.NewReplacer("other", other.Environment("", "")[name], "shop", shop.URL).Replace(value)
	}
	// Every call goes to the simulator, whatever host the settings name.
	configured, err := providers.Configured(func(name string) string { return env[name] }, &http.Client{Transport: toHost(provider.Listener.Addr().String())})
	require.NoError(t, err)
	receiver, err := outbox.NewReceiver(shop.URL, "whsec_"+strings.Repeat("abcd", 8))
	require.NoError(t, err)
	set, db := merchants.Set{"": {}}, pgtest.New(t)
	set[account] = merchants.Merchant{Providers: configured, Webhook: receiver}
	served, _ := servertest.New(t, db.AppURL, set[""].Providers, server.DefaultConfig(), slog.New(slog.DiscardHandler))
	served.SetMerchants(set)
	front.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isWebhook := strings.HasPrefix(r.URL.Path, "/webhooks/")
		if isWebhook && s.blocked {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		if s.losesRefund && r.URL.Path == "/v1/refunds" {
			served.API.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		if served.API.ServeHTTP(w, r); isWebhook {
			in.handled <- true
		}
	})
	front.Start()
	var running sync.WaitGroup
	running.Go(func() { served.Run(t.Context(), true) })
	t.Cleanup(func() {
		in.simulator.Close()
		front.Close()
		running.Wait()
	})
	require.NoError(t, apikeys.Store(t.Context(), db.Conn(t), "sk_test_tea", "tea", ""))
	in.options = verify.Options{
		Provider: s.provider, URL: url, APIKey: "sk_test_tea", DB: db.Pool(t), Accounts: set.Providers(),
		Currency: map[string]string{"2c2p": "sgd"}[s.provider], PaymentTimeout: time.Minute, WebhookTimeout: time.Minute,
		Confirm: func(context.Context, money.Money) bool { return true }, ShowPayment: func(string, bool) {}, OnStep: func(verify.Step) {},
	}
	return in
}

type toHost string

func (host toHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host = "http", string(host)
	return http.DefaultTransport.RoundTrip(r)
}

// run runs the verification, and requires that the report's JSON reveals no address, account or key.
func (in *installation) run(t *testing.T) verify.Report {
	t.Helper()
	report, err := verify.Run(t.Context(), in.options)
	require.NoError(t, err)
	public, err := json.Marshal(report)
	require.NoError(t, err)
	require.NotRegexp(t, `127\.0\.0\.1|acct_|k_test_|whsec_|\btea\b`, string(public))
	return report
}

func list(report verify.Report, status verify.Status) (names []string) {
	for _, step := range report.Steps {
		if step.Status == status {
			names = append(names, step.Name)
		}
	}
	return names
}

// countKept returns the number of test payments that have not been refunded.
func (in *installation) countKept() (kept int) {
	for _, entry := range in.simulator.Ledger() {
		if entry.OutTradeNo != "old-order" {
			kept += map[bool]int{true: 1, false: -1}[entry.Kind == "charge"]
		}
	}
	return kept
}

func TestRightSetupPasses(t *testing.T) {
	t.Parallel()
	for name, inapplicable := range map[string][]string{
		"alipay": {"refund webhook", "close"}, "wechat": {"event list"}, "stripe": nil, "2c2p": {"refund webhook", "close", "statement"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := install(t, setup{provider: name, listed: name == "wechat", sim: pspsim.Options{Account: pspsim.Account{ManagedPayments: true}}})
			_, err := in.simulator.Pay(pspsim.Payment{Provider: name, OutTradeNo: "old-order", Amount: 1000, Currency: "CNY", At: time.Now().AddDate(0, 0, -3)})
			require.NoError(t, err)
			report := in.run(t)
			require.False(t, report.Has(verify.Failed) || report.Has(verify.NotChecked), "%+v", report)
			require.Equal(t, inapplicable, list(report, verify.NotApplicable))
			require.Zero(t, in.countKept())
			require.GreaterOrEqual(t, len(in.events), 2)
			for len(in.events) > 0 {
				var event struct {
					OrderID  string            `json:"order_id"`
					Metadata map[string]string `json:"metadata"`
				}
				require.NoError(t, json.Unmarshal([]byte(<-in.events), &event))
				require.Equal(t, map[string]string{"payonce_verify": name}, event.Metadata)
				require.True(t, strings.HasPrefix(event.OrderID, "payonceverify"))
			}
		})
	}
}

func TestBrokenSetupFailsAtItsStep(t *testing.T) {
	t.Parallel()
	type set = map[string]string
	forbid := func(call string) pspsim.Options {
		return pspsim.Options{Account: pspsim.Account{Forbidden: []string{call}}}
	}
	const webhook, sandbox = "payment webhook", "https://openapi-sandbox.dl.alipaydev.com/gateway.do"
	type broken struct {
		setup
		step, advice string
	}
	cases := map[string]broken{
		"stripe read-only":     {setup{sim: forbid("stripe POST")}, "charge", `RequestID:req_.*write on PaymentIntents`},
		"stripe no refunds":    {setup{sim: forbid("stripe POST /v1/refunds")}, "refund", "write on Refunds"},
		"stripe no statements": {setup{sim: forbid("stripe GET /v1/balance")}, "statement", "Balance Transaction Sources"},
		"stripe late intents":  {setup{hidesIntents: true}, "event list", "lacked this one right after the charge"},
		"stripe late events":   {setup{listLag: time.Hour}, "event list", "lacks this order after 30s"},
		"stripe wrong secret":  {setup{settings: set{"webhook_secret": "other"}}, webhook, "webhook refused.*PAYONCE_STRIPE_WEBHOOK_SECRET.*sandbox and live"},
		"stripe another host":  {setup{settings: set{"webhook_secret": "other"}, sim: pspsim.Options{NotifyURL: "shop"}}, webhook, "not payonce's response.*to this server"},
		"stripe swapped key":   {setup{settings: set{"secret_key": "other"}}, "account", "copy the secret key"},
		"alipay no product":    {setup{sim: forbid("alipay alipay.trade.precreate")}, "charge", "Code:isv.insufficient-isv-permissions RequestID:[0-9a-f]+.*订单码支付"},
		"alipay product code":  {setup{sim: pspsim.Options{Account: pspsim.Account{AlipayQRProduct: "QR_CODE_OFFLINE"}}}, "charge", "to QR_CODE_OFFLINE"},
		"alipay no bills":      {setup{sim: forbid("alipay alipay.data.dataservice")}, "statement", "add the product that has alipay.data.dataservice"},
		"alipay no log":        {setup{sim: forbid("alipay alipay.data.bill")}, "event list", "add the product that has alipay.data.bill.accountlog"},
		"alipay no URL":        {setup{settings: set{"notify_url": ""}, sim: pspsim.Options{Quiet: true}}, webhook, "set PAYONCE_ALIPAY_NOTIFY_URL"},
		"alipay wrong URL":     {setup{settings: set{"notify_url": "shop/notify"}}, webhook, "not payonce's response.*set PAYONCE_ALIPAY_NOTIFY_URL"},
		"alipay swapped key":   {setup{settings: set{"public_key": "other"}}, "account", "支付宝公钥"},
		"alipay mixed":         {setup{settings: set{"gateway_url": sandbox, "app_id": "2021000000000999"}}, "account", "isv.invalid-app-id.*sandbox"},
		"wechat APIv3 key":     {setup{settings: set{"api_v3_key": "other"}}, webhook, "webhook refused.*PAYONCE_WECHAT_API_V3_KEY"},
		"wechat swapped key":   {setup{settings: set{"private_key": "other"}}, "account", "SIGN_ERROR.*apiclient_key.pem"},
		"wechat dropped":       {setup{sim: pspsim.Options{Quiet: true}}, webhook, "the order was paid without it.*from the internet"},
		"wechat shop refuses":  {setup{unwelcome: true}, "merchant webhook", "404.*metadata.payonce_verify"},
		"2c2p swapped key":     {setup{settings: set{"public_key": "other"}}, "account", "2C2P Public Keys"},
		"2c2p time zone":       {setup{settings: set{"time_zone": "+09:00"}}, "payment time", "PAYONCE_2C2P_TIME_ZONE"},
		"2c2p mixed": {setup{settings: set{
			"base_url": "https://sandbox-pgw.2c2p.com", "maintenance_url": "https://t.2c2p.com/PaymentAction/2.0/action",
		}}, "account", "remove PAYONCE_2C2P_MAINTENANCE_URL"},
	}
	for _, name := range providers.Names() {
		cases[name+" blocked"] = broken{setup{blocked: true}, webhook, "responds 403.*let POST /webhooks/" + name}
		cases[name+" clock"] = broken{setup{skew: 10 * time.Minute}, "account", "behind the provider's.*chrony"}
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.provider = strings.Fields(name)[0]
			in := install(t, test.setup)
			if test.step == webhook {
				in.options.WebhookTimeout = time.Millisecond
			}
			in.options.OnStep = func(step verify.Step) {
				if step.Name == "payment" && strings.HasPrefix(test.advice, "webhook refused") {
					for len(in.handled) > 0 { // the events of the account's check
						<-in.handled
					}
					<-in.handled
				}
			}
			report := in.run(t)
			failed := list(report, verify.Failed)
			require.NotEmpty(t, failed, "%+v", report)
			require.Equal(t, test.step, failed[0], "%+v", report)
			for _, step := range report.Steps {
				if step.Name == test.step {
					require.Regexp(t, test.advice, fmt.Sprintf("%+v", step))
				}
			}
			require.Zero(t, in.countKept())
		})
	}
}

func TestNextRunRefundsWhatWasTaken(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"repeated request", "payment"} {
		t.Run(last, func(t *testing.T) {
			t.Parallel()
			in := install(t, setup{provider: "wechat", sim: pspsim.Options{Quiet: true}})
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			first := in.options
			first.OnStep = func(step verify.Step) {
				if step.Name == last {
					interrupt()
				}
			}
			partial, err := verify.Run(ctx, first)
			require.ErrorIs(t, err, verify.ErrInterrupted)
			require.True(t, partial.Interrupted)
			require.Equal(t, 1, in.countKept())

			in.options.Confirm = func(context.Context, money.Money) bool { return false }
			report := in.run(t)
			require.Equal(t, []string{"account", "server", "earlier runs"}, list(report, verify.Passed), "%+v", report)
			require.False(t, report.Has(verify.Failed))
			require.Len(t, in.simulator.Ledger(), 2, "one refund, and no new charge without confirmation")
			require.Zero(t, in.countKept())
		})
	}
}

func TestRejectedRefundIsRetriedByTheNextRun(t *testing.T) {
	t.Parallel()
	// The fault fires twice: first for the account check's refund call, and then for the refund step.
	in := install(t, setup{provider: "wechat", fault: &pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "low_balance", Times: 2}})
	require.Regexp(t, `Name:refund Status:failed.*Code:NOT_ENOUGH RequestID:[0-9A-F]+ .*REFUND_FROM`, fmt.Sprintf("%+v", in.run(t)))
	require.Equal(t, 1, in.countKept())
	in.options.Confirm = func(context.Context, money.Money) bool { return false }
	require.False(t, in.run(t).Has(verify.Failed))
	require.Zero(t, in.countKept())
}

func TestRefundWithoutAResponseIsUnknown(t *testing.T) {
	t.Parallel()
	in := install(t, setup{provider: "alipay", losesRefund: true})
	require.Contains(t, fmt.Sprintf("%+v", in.run(t)), "the result of the refund is unknown")
	require.Zero(t, in.countKept())
}

func TestWrongAddressFailsAtTheServerStep(t *testing.T) {
	t.Parallel()
	in := install(t, setup{provider: "stripe"})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/json/") {
			_, _ = io.WriteString(w, "{}")
		}
	}))
	t.Cleanup(other.Close)
	for _, url := range []string{in.options.URL + "/v1", in.options.URL + "/webhooks/stripe", other.URL, other.URL + "/json"} {
		in.options.URL = url
		report := in.run(t)
		require.Equal(t, []string{"server"}, list(report, verify.Failed), url)
		require.Contains(t, fmt.Sprintf("%+v", report), "--url, without /v1 or /webhooks")
	}
}

func TestNothingIsChargedThroughAnUncheckedAccount(t *testing.T) {
	t.Parallel()
	for listed, advice := range map[bool]string{true: "the server's merchants file with --merchants", false: "SIGHUP"} {
		in := install(t, setup{provider: "wechat", listed: listed})
		accounts := in.options.Accounts
		if listed {
			accounts[""] = accounts["tea"]
			delete(accounts, "tea")
		} else {
			accounts["tea"] = accounts[""]
		}
		report := in.run(t)
		require.Equal(t, []string{"charge"}, list(report, verify.Failed), "%+v", report)
		require.Contains(t, fmt.Sprintf("%+v", report), advice)
		require.Empty(t, in.simulator.Ledger())
	}
}

func TestMethodWithoutACodeOrLinkIsRejectedFirst(t *testing.T) {
	t.Parallel()
	in := install(t, setup{})
	for provider, methods := range map[string][]string{"alipay": {"app", "create", "pay"}, "wechat": {"app", "jsapi", "h5"}, "stripe": {"element"}} {
		for _, method := range methods {
			in.options.Provider, in.options.Method = provider, method
			_, err := verify.Run(t.Context(), in.options)
			require.ErrorContains(t, err, "--method", "%s %s", provider, method)
		}
	}
	require.Empty(t, in.simulator.Trades())
	var orders int
	require.NoError(t, in.options.DB.QueryRow(t.Context(), "SELECT count(*) FROM payments.orders").Scan(&orders))
	require.Zero(t, orders)
}

// The account check warns that the notify URL is missing. The webhook step still passes, because the simulator sends
// Alipay's webhook even without that URL.
func TestPassedStepShowsTheDoctorsWarning(t *testing.T) {
	t.Parallel()
	report := install(t, setup{provider: "alipay", settings: map[string]string{"notify_url": ""}}).run(t)
	require.Regexp(t, `Name:payment webhook Status:passed[^}]*set PAYONCE_ALIPAY_NOTIFY_URL`, fmt.Sprintf("%+v", report))
	require.Regexp(t, `Warnings: payment webhook\.$`, report.Summarize())
}

// A second run starts in the middle of the first, and refunds the first run's payment as if that run had been
// interrupted. Neither run may fail.
func TestOverlappingRunsBothPass(t *testing.T) {
	t.Parallel()
	for _, name := range providers.Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := install(t, setup{provider: name})
			first := *in
			first.options.OnStep = func(step verify.Step) {
				if step.Name == "payment webhook" {
					second := in.run(t)
					require.Empty(t, list(second, verify.Failed), "%+v", second)
				}
			}
			report := first.run(t)
			require.Empty(t, list(report, verify.Failed), "%+v", report)
			require.Len(t, in.simulator.Ledger(), 4)
			require.Zero(t, in.countKept())
		})
	}
}
