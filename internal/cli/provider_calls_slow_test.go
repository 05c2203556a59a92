//go:build slow

package cli

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/tier"
	"github.com/payonce/payonce/internal/verify"
)

// A claim is what a message tells staff about an action's effect.
type claim int

const (
	isDone claim = iota
	isUnchanged
	isUnknown
)

// providerCall is a command or console action that calls a provider.
type providerCall struct {
	name string
	// calls matches the provider calls that fail, as "METHOD PATH BODY".
	calls   string
	prepare func(*staffDesk)
	act     func(*staffDesk) string
	// says has the pattern of each claim.
	says [3]string
	// took reports whether the provider's records have what the action makes or asks about.
	took func(*staffDesk) bool
	// afterRejection and afterFailure are the claims after a rejection, and after a 5xx or a lost response.
	afterRejection, afterFailure claim
	// isNightly leaves the call to the nightly run. Of the others, each change tries the lost response.
	isNightly bool
}

func listProviderCalls() []providerCall {
	const refundCalls = `/v3/refund/`
	isPaid := func(d *staffDesk) bool { return d.countEntries("charge") > 0 }
	isRefunded := func(d *staffDesk) bool { return d.countEntries("refund") > 0 }
	isRedirected := func(d *staffDesk) bool { return d.simulator.Requests()["wechat/deliver"] > 0 }
	deliverSays := [3]string{
		`(?s)is on its way.*exit 0`, `(?s)nothing was changed.*exit 2|nothing was sent.*exit 1`,
		`(?s)result is unknown.*do not repay.*exit 1`,
	}
	return []providerCall{{
		"console: ask about a charge", `GET /v3/pay/`, (*staffDesk).payUnnoticed, (*staffDesk).askNow,
		[3]string{
			`response is recorded.*Paid ¥10`, `still has to pay|can still pay|has not paid`,
			`gave no result.*Not known yet.*Do not have the buyer pay again yet`,
		},
		isPaid, isUnknown, isUnknown, false,
	}, {
		"console: ask about a refund", refundCalls, (*staffDesk).refundUnnoticed, (*staffDesk).askNow,
		[3]string{`response is recorded|was refunded`, `was not made`, `gave no result`},
		isRefunded, isUnknown, isUnknown, false,
	}, {
		"console: refund", refundCalls, (*staffDesk).pay, (*staffDesk).refund,
		[3]string{`is on its way|was refunded`, `No money moved|was not made`, `has not confirmed it yet`},
		isRefunded, isUnchanged, isUnknown, false,
	}, {
		"console: refund an extra payment", refundCalls, (*staffDesk).payTwice, (*staffDesk).refundExtra,
		[3]string{`is on its way|was refunded`, `No money moved|was not made`, `has not accepted that refund yet`},
		isRefunded, isUnknown, isUnknown, false, // payonce keeps sending a rejected refund of an extra payment
	}, {
		"reconcile", `GET /v3/pay/`, (*staffDesk).payUnnoticed, (*staffDesk).reconcile,
		[3]string{`succeeded`, `(?s)^ORDER.*pending`, `(?s)^Warning: wechat gave no result.*pending.*exit 0`},
		isPaid, isUnknown, isUnknown, false,
	}, {
		"cases deliver: the query", `GET /v3/refund/`, (*staffDesk).refundUndelivered, (*staffDesk).deliver,
		deliverSays, isRedirected, isUnchanged, isUnchanged, false,
	}, {
		"cases deliver: the redirect", `apply-abnormal-refund`, (*staffDesk).refundUndelivered, (*staffDesk).deliver,
		deliverSays, isRedirected, isUnchanged, isUnknown, false,
	}, {
		"recover --dry-run", `GET /v3/pay/`, (*staffDesk).payUnnoticed, (*staffDesk).previewRecovery,
		[3]string{`(?s)order-1 +charge.*exit 0`, `(?s)^[^¥]*exit 0`, `(?s)list is incomplete.*exit 1`},
		isPaid, isUnknown, isUnknown, true,
	}, {
		"statement", `/v3/bill/`, (*staffDesk).payTwoDaysAgo, (*staffDesk).fetchStatement,
		[3]string{`1 line compared`, `wechat.* 0 lines|wechat.*not published`, `(?s)statement of wechat.*exit 1`},
		isPaid, isUnknown, isUnknown, true,
	}, {
		"doctor --ask-providers", `/v3/`, (*staffDesk).pay, (*staffDesk).askProviders,
		[3]string{`provider_works: wechat`, `^$`, `(PROBLEM|WARNING) +provider_\w+: wechat`},
		isPaid, isUnknown, isUnknown, true,
	}, {
		"verify", refundCalls + `.*` + verify.OrderPrefix, func(*staffDesk) {}, (*staffDesk).verify,
		[3]string{`went back to the buyer`, `refund was not accepted|did not succeed`, `result of the refund is unknown`},
		isRefunded, isUnchanged, isUnknown, true, // it retries an unknown result for a minute
	}}
}

func TestStaffAreToldWhatAProviderCallDid(t *testing.T) {
	for _, call := range listProviderCalls() {
		for fault, want := range map[string]claim{
			"none": isDone, "rejection": call.afterRejection, "5xx": call.afterFailure, "lost": call.afterFailure,
		} {
			if !tier.Includes(!call.isNightly && fault == "lost") {
				continue
			}
			t.Run(call.name+"/"+fault, func(t *testing.T) {
				d := newStaffDesk(t)
				call.prepare(d)
				d.fault.Store(&callFault{regexp.MustCompile(call.calls), fault})
				message := call.act(d)
				require.Equal(t, fault != "none", d.hasFailed.Load(), "whether a call failed")
				for each, pattern := range call.says {
					require.Equal(t, claim(each) == want, regexp.MustCompile(pattern).MatchString(message), "%s\n%s", pattern, message)
				}
				if want != isUnknown {
					require.Equal(t, want == isDone, call.took(d), message)
				} else if fault == "lost" {
					require.True(t, call.took(d), "the lost call took effect")
				}
			})
		}
	}
}

type callFault struct {
	calls *regexp.Regexp
	kind  string
}

// staffDesk is a shop with the order "order-1", whose calls to WeChat Pay can be made to fail.
type staffDesk struct {
	*shop

	api       *apiclient.Client
	browser   apiclient.Client
	fault     atomic.Pointer[callFault]
	hasFailed atomic.Bool
}

func newStaffDesk(t *testing.T) *staffDesk {
	t.Helper()
	keys := psptest.Keys(t)
	d := &staffDesk{shop: &shop{t: t, db: pgtest.New(t), simulator: pspsim.New(pspsim.Options{Keys: keys, Quiet: true})}}
	t.Cleanup(d.simulator.Close)
	provider := httptest.NewServer(d.injectFault(d.simulator.Handler()))
	t.Cleanup(provider.Close)
	d.providers = keys.Environment(provider.URL, provider.URL)
	for name, value := range d.providers {
		t.Setenv(name, value)
	}
	require.NoError(t, apikeys.Store(t.Context(), d.db.Conn(t), "sk_test_shop", "shop", ""))
	s := parseServerFlags(t)
	set, err := s.loadMerchants(d.db.URL)
	require.NoError(t, err)
	s.config.AutoRefund = false // Staff then get a case for an extra payment.
	served, _ := servertest.New(t, d.db.AppURL, set[""].Providers, s.config, slog.New(slog.DiscardHandler))
	const password = "a password of tests"
	pages, err := served.NewConsole(t.Context(), d.db.Pool(t), console.Access{Password: password})
	require.NoError(t, err)
	api, site := httptest.NewServer(served.API), httptest.NewServer(pages)
	t.Cleanup(api.Close)
	t.Cleanup(site.Close)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	d.api = &apiclient.Client{URL: api.URL, APIKey: "sk_test_shop"}
	d.browser = apiclient.Client{URL: site.URL, Header: apiclient.Form, HTTP: &http.Client{Jar: jar}}
	d.submit("/console", "/console/login", "post", url.Values{"name": {"ann"}, "password": {password}})
	return d
}

func (d *staffDesk) injectFault(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		fault := d.fault.Load()
		call := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/wechat") + " " + string(body)
		if fault == nil || fault.kind == "none" || !fault.calls.MatchString(call) {
			next.ServeHTTP(w, r)
			return
		}
		d.hasFailed.Store(true)
		switch fault.kind {
		case "rejection": // WeChat Pay does not sign this response.
			http.Error(w, `{"code":"SIGN_ERROR","message":"签名错误"}`, http.StatusUnauthorized)
		case "5xx":
			http.Error(w, "Bad Gateway", http.StatusBadGateway)
		default:
			next.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
	})
}

func (d *staffDesk) countEntries(kind string) (count int) {
	for _, entry := range d.simulator.Ledger() {
		if entry.Kind == kind {
			count++
		}
	}
	return count
}

func (d *staffDesk) create(path, key, body string) {
	got := d.api.Post(d.t.Context(), path, key, body)
	require.Equal(d.t, http.StatusCreated, got.Status, got)
}

func (d *staffDesk) charge(provider string) {
	d.create("/v1/charges", provider, `{"order_id":"order-1","provider":"`+provider+`","amount":1000,"currency":"CNY"}`)
}

func (d *staffDesk) arm(provider, op, fault string) {
	require.NoError(d.t, d.simulator.Arm(pspsim.Fault{Provider: provider, Op: op, Fault: fault}))
}

func (d *staffDesk) payUnnoticed() { d.charge("wechat") }

func (d *staffDesk) pay() {
	d.payUnnoticed()
	d.reconcile()
}

func (d *staffDesk) payTwoDaysAgo() {
	_, err := d.simulator.Pay(pspsim.Payment{
		Provider: "wechat", OutTradeNo: "order-1", Amount: 1000, Currency: "CNY", At: pastNoon(),
	})
	require.NoError(d.t, err)
}

func pastNoon() time.Time {
	return time.Now().UTC().AddDate(0, 0, -2).Truncate(24 * time.Hour).Add(4 * time.Hour)
}

func (d *staffDesk) payTwice() {
	d.simulator.SetBuyer(pspsim.BuyerWaits)
	d.charge("wechat")
	d.arm("wechat", "close", "error_before")
	d.simulator.SetBuyer(pspsim.BuyerAtOnce)
	d.charge("alipay")
	d.submit("/console/order?id=order-1", "/console/ask", "post",
		url.Values{"charge": {d.read(`SELECT movement_id FROM payments.movements WHERE provider = 'alipay'`)}})
	require.NoError(d.t, d.simulator.Act("wechat", d.simulator.Trades()[0].OutTradeNo, "pay"))
	d.askNow()
}

func (d *staffDesk) refundUnnoticed() {
	d.pay()
	d.create("/v1/refunds", "refund", `{"order_id":"order-1","refund_id":"r1","amount":300}`)
}

func (d *staffDesk) refundUndelivered() {
	d.arm("wechat", "refund", "undelivered")
	d.refundUnnoticed()
	d.reconcile()
}

func (d *staffDesk) read(sql string) string { return one(d.t, d.db.Conn(d.t), sql) }

func (d *staffDesk) writeFile(content string) string {
	path := filepath.Join(d.t.TempDir(), "file")
	require.NoError(d.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// command runs a command, and returns its output and exit code.
func (d *staffDesk) command(args ...string) string {
	text, code := command(d.t, "", append(args, "--database-url", d.db.URL)...)
	return fmt.Sprintf("%sexit %d", text, code)
}

func (d *staffDesk) reconcile() string {
	run(d.t, d.db.Conn(d.t), `UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL`)
	return d.command("reconcile")
}

func (d *staffDesk) deliver() string {
	return d.command("cases", "deliver", d.read(`SELECT case_id::text FROM payments.cases`), "--yes",
		"--account", d.writeFile(`{"type":"MERCHANT_BANK_CARD"}`))
}

func (d *staffDesk) previewRecovery() string {
	return d.command("recover", "--dry-run", "--orders", d.writeFile("order-1\n"))
}

func (d *staffDesk) fetchStatement() string {
	return d.command("statement", "--day", pastNoon().Format(time.DateOnly))
}

func (d *staffDesk) askProviders() string { return d.command("doctor", "--ask-providers") }

func (d *staffDesk) verify() string {
	_, err := d.serve()
	require.NoError(d.t, err)
	return d.command("verify", "wechat", "--url", "http://"+d.address, "--api-key", "sk_test_shop", "--yes",
		"--webhook-timeout", "1ms")
}

func (d *staffDesk) askNow() string {
	return readText(d.submit("/console/order?id=order-1", "/console/ask", "post", url.Values{}))
}

func (d *staffDesk) refund() string {
	confirmation := d.submit("/console/order?id=order-1", "/console/refund", "get", url.Values{"amount": {"3"}})
	return readText(d.submit(confirmation.URL.RequestURI(), "/console/refund", "post", url.Values{}))
}

func (d *staffDesk) refundExtra() string {
	page := "/console/refund-extra?case=" + d.read(`SELECT case_id::text FROM payments.cases`)
	return readText(d.submit(page, "/console/refund-extra", "post", url.Values{}))
}

// submit opens a page of the console, and sends its form with these fields and the hidden ones.
func (d *staffDesk) submit(page, action, method string, fields url.Values) apiclient.Response {
	shown := d.browser.Get(d.t.Context(), page)
	_, form, found := strings.Cut(shown.Body, `action="`+action+`" method="`+method+`"`)
	require.True(d.t, found, "no form for %s in %s", action, readText(shown))
	form, _, _ = strings.Cut(form, "</form>")
	hidden := regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`)
	for _, field := range hidden.FindAllStringSubmatch(form, -1) {
		if !fields.Has(field[1]) {
			fields.Set(field[1], html.UnescapeString(field[2]))
		}
	}
	if method == "get" {
		return d.browser.Get(d.t.Context(), action+"?"+fields.Encode())
	}
	return d.browser.Post(d.t.Context(), action, "", fields.Encode())
}

func readText(page apiclient.Response) string {
	text := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page.Body, " ")
	return strings.Join(strings.Fields(html.UnescapeString(text)), " ")
}
