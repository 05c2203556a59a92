package console_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestAccessCheck(t *testing.T) {
	t.Parallel()
	require.False(t, console.Access{}.Enabled())
	require.NoError(t, console.Access{}.Check())
	require.ErrorContains(t, console.Access{Password: "short"}.Check(), "shorter than 12 characters")
	require.NoError(t, console.Access{Password: "twelve chars"}.Check())
	require.ErrorContains(t, console.Access{UserHeader: "X-User"}.Check(), "--console-trusted-proxies")
	proxies, err := console.ParseProxies([]string{"10.0.0.0/8", " 192.0.2.7", "::1"})
	require.NoError(t, err)
	require.Equal(t, "[10.0.0.0/8 192.0.2.7/32 ::1/128]", fmt.Sprint(proxies))
	_, err = console.ParseProxies([]string{"proxy.local"})
	require.ErrorContains(t, err, `trusted proxy "proxy.local" is neither`)
}

func TestNobodyComesInWithoutThePassword(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.chargeInDoubt("pay-1", "order-1")
	guest := h.visitor()
	for _, path := range []string{"", "/", "/in-doubt", "/search?q=order-1", "/order?id=order-1", "/key?scope=shop&key=pay-1", "/statements", "/upkeep"} {
		page := guest.get("/console" + path)
		require.Equal(t, "Log in", page.title(), path)
		require.NotContains(t, page.text(), "order-1", path)
	}
	// A guest's POST requests are redirected to the login too, even with a
	// valid form token.
	login := guest.get("/console/login")
	for _, action := range []string{"/console/ask", "/console/key"} {
		form := url.Values{"form_token": {fieldPattern.FindStringSubmatch(login.body)[2]}, "scope": {"shop"}, "key": {"pay-1"},
			"what": {"release"}, "reason": {"why"}, "confirm": {"yes"}}
		require.Equal(t, "Log in", guest.do(http.MethodPost, action, form).title())
	}
	require.Equal(t, "0", h.one(`SELECT count(*)::text FROM payments.journal WHERE event LIKE 'operator%'`))

	page := guest.submit(login, "/console/login", url.Values{"name": {"eve"}, "password": {"a password of teats"}})
	require.Equal(t, http.StatusForbidden, page.status)
	require.Contains(t, page.text(), "the password is wrong")
	page = guest.submit(login, "/console/login", url.Values{"name": {"\x07"}, "password": {password}})
	require.Equal(t, http.StatusForbidden, page.status, "what is done is journalled under a name")
	for _, forged := range []string{"x", ".", "eyJuIjoiZXZlIiwidSI6OTk5OTk5OTk5OSwiaSI6IngifQ.AAAA", strings.Repeat("a", 5000)} {
		eve := h.visitor()
		eve.header.Set("Cookie", "payonce_console="+forged)
		require.Equal(t, "Log in", eve.get("/console").title(), forged)
	}
}

func TestLoginIsThrottled(t *testing.T) {
	t.Parallel()
	h := setup(t)
	guest := h.visitor()
	login := guest.get("/console/login")
	for range 5 {
		page := guest.submit(login, "/console/login", url.Values{"name": {"eve"}, "password": {"a guess that is wrong"}})
		require.Equal(t, http.StatusForbidden, page.status)
	}
	page := guest.submit(login, "/console/login", url.Values{"name": {"eve"}, "password": {password}})
	require.Equal(t, http.StatusTooManyRequests, page.status, "also with the right one")
	require.Contains(t, page.text(), "Too many attempts.")
}

// startAnother starts another server on the same database, with its console at consoleURL.
func (h *harness) startAnother(consoleURL string) *harness {
	served, _ := servertest.New(h.t, h.db.AppURL, nil, server.DefaultConfig(), discard())
	pool := (&pgtest.DB{URL: consoleURL}).Pool(h.t)
	pages, err := served.NewConsole(h.t.Context(), pool, console.Access{Password: password})
	require.NoError(h.t, err)
	another := *h
	another.server = httptest.NewServer(pages)
	h.t.Cleanup(another.server.Close)
	return &another
}

func TestLogoutEndsTheSession(t *testing.T) {
	t.Parallel()
	h := setup(t)
	readOnly, err := url.Parse(h.db.URL)
	require.NoError(t, err)
	query := readOnly.Query()
	query.Set("default_transaction_read_only", "on")
	readOnly.RawQuery = query.Encode()
	replica := h.startAnother(readOnly.String())

	for _, at := range []*harness{h, replica} {
		ann, other := at.ann(), at.ann()
		address, err := url.Parse(at.server.URL)
		require.NoError(t, err)
		open := func(on *harness, as *visitor) string {
			thief := on.visitor()
			thief.client.Jar.SetCookies(address, as.client.Jar.Cookies(address))
			return thief.get("/console").title()
		}
		stolen := at.visitor()
		stolen.client.Jar.SetCookies(address, ann.client.Jar.Cookies(address))
		require.Equal(t, "Overview", open(h, stolen))
		require.Equal(t, "Log in", ann.submit(ann.get("/console"), "/console/logout", nil).title())
		restarted := h.startAnother(h.db.URL)
		for _, on := range []*harness{h, replica, restarted} {
			require.Equal(t, "Log in", open(on, stolen))
			require.Equal(t, "Overview", open(on, other))
		}
	}
	require.Equal(t, "2", h.one(`SELECT count(*)::text FROM guard.idempotency_keys
		WHERE expires_at - now() BETWEEN interval '7 hours' AND interval '8 hours'`))
}

// nginx sends the console's own address as Host, unless it is told otherwise.
func TestGatewayWithALoopbackHost(t *testing.T) {
	t.Parallel()
	guest := setup(t).visitor()
	guest.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	login, form := guest.get("/console/login"), url.Values{"name": {"ann"}, "password": {password}}
	guest.header = http.Header{"Sec-Fetch-Site": {"same-origin"}, "Origin": {"http://console.example"}}
	require.Contains(t, guest.submit(login, "/console/login", form).text(), "This page came over plain HTTP")
	guest.header.Set("Origin", "https://console.example")
	require.Regexp(t, `^payonce_console=.*; Secure;`, guest.submit(login, "/console/login", form).header.Get("Set-Cookie"))
}

func TestNobodyMayRefundWithoutAListOfOperators(t *testing.T) {
	t.Parallel()
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	h := setupWith(t, console.Access{UserHeader: "X-User", TrustedProxies: loopback}, pgtest.New(t))
	require.Equal(t, http.StatusCreated, h.charge("a", "order-a"))
	intern := h.visitor()
	intern.header.Set("X-User", "intern")
	require.Equal(t, http.StatusOK, intern.get("/console/order?id=order-a").status)
	address, err := url.Parse(h.server.URL)
	require.NoError(t, err)
	form := url.Values{"form_token": {intern.client.Jar.Cookies(address)[0].Value}, "id": {"order-a"}, "amount": {"1"}}
	refused := intern.do(http.MethodPost, "/console/refund", form)
	require.Equal(t, http.StatusForbidden, refused.status)
	require.Contains(t, refused.text(), "You may look at everything here, but not change anything")
}

func TestLoginGoesWhereItWasAskedFor(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for next, want := range map[string]string{
		"/console/search?q=x": "/console/search?q=x", "//evil.example/console": "/console", "https://evil.example": "/console",
		"/v1/orders/x": "/console", "/consolex": "/console", `/\evil.example`: "/console", "": "/console", "/console/login": "/console",
	} {
		guest := h.visitor()
		login := guest.get("/console/login?" + url.Values{"next": {next}}.Encode())
		page := guest.submit(login, "/console/login", url.Values{"name": {"ann"}, "password": {password}})
		require.Equal(t, want, page.path, next)
	}
}

// Another site can make a browser submit a form, but the console rejects it.
func TestForgedForms(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.chargeInDoubt("pay-1", "order-1")
	ann := h.ann()
	form := ann.get("/console/in-doubt")
	for name, forge := range map[string]func() answered{
		"from another site": func() answered {
			ann.header.Set("Sec-Fetch-Site", "cross-site")
			return ann.submit(form, "/console/ask", nil)
		},
		"from a site beside it": func() answered {
			ann.header.Set("Sec-Fetch-Site", "same-site")
			return ann.submit(form, "/console/ask", nil)
		},
		"from another origin, by an old browser": func() answered {
			ann.header.Set("Origin", "https://evil.example")
			return ann.submit(form, "/console/ask", nil)
		},
		"without the token": func() answered { return ann.submit(form, "/console/ask", url.Values{"form_token": {""}}) },
		"with another's token": func() answered {
			token := fieldPattern.FindStringSubmatch(h.visitor().get("/console/login").body)[2]
			return ann.submit(form, "/console/ask", url.Values{"form_token": {token}})
		},
	} {
		ann.header = http.Header{}
		refused := forge()
		require.Equal(t, http.StatusForbidden, refused.status, name)
		require.Contains(t, refused.text(), "The request came from another site and was refused.", name)
	}
	require.Equal(t, "0", h.one(`SELECT count(*)::text FROM payments.journal WHERE event = 'operator_ask'`))
	ann.header = http.Header{"Sec-Fetch-Site": {"same-origin"}, "Origin": {h.server.URL}}
	require.Equal(t, http.StatusOK, ann.submit(form, "/console/ask", nil).status)
	require.Equal(t, "1", h.one(`SELECT count(*)::text FROM payments.journal WHERE event = 'operator_ask'`))
}

func TestHeadersAndCookies(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	for _, path := range []string{"/console", "/console/login", "/console/nothing", "/console/assets/console.css"} {
		header := ann.get(path).header
		policy := header.Get("Content-Security-Policy")
		require.Contains(t, policy, "default-src 'none'")
		require.Contains(t, policy, "frame-ancestors 'none'")
		require.NotContains(t, policy, "unsafe")
		require.Equal(t, "nosniff", header.Get("X-Content-Type-Options"))
		require.Equal(t, "no-store", header.Get("Cache-Control"), path)
	}
	asset := fieldAsset.FindString(ann.get("/console").body)
	require.Contains(t, ann.get(asset).header.Get("Cache-Control"), "immutable")
	require.Equal(t, http.StatusNotFound, ann.get("/console/assets/none").status)

	guest := h.visitor()
	guest.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	login := guest.get("/console/login")
	cookie := guest.submit(login, "/console/login", url.Values{"name": {"ann"}, "password": {password}}).header.Get("Set-Cookie")
	require.Regexp(t, `^payonce_console=[^;]+; Path=/; Max-Age=28800; HttpOnly; SameSite=Strict$`, cookie)

	// For any host but a loopback one, the console assumes TLS, so its cookies get __Host- and Secure. It refuses a
	// login whose Origin header shows plain HTTP.
	outside := h.visitor()
	outside.client.CheckRedirect = guest.client.CheckRedirect
	outside.client.Transport = asHost("console.example")
	login = outside.get("/console/login")
	require.Regexp(t, `^__Host-payonce_form=[^;]+; Path=/; HttpOnly; Secure; SameSite=Strict$`, login.header.Get("Set-Cookie"))
	outside.header.Set("Cookie", strings.Split(login.header.Get("Set-Cookie"), ";")[0])
	form := url.Values{"name": {"ann"}, "password": {password}}
	require.Regexp(t, `^__Host-payonce_console=[^;]+; Path=/; Max-Age=28800; HttpOnly; Secure; SameSite=Strict$`,
		outside.submit(login, "/console/login", form).header.Get("Set-Cookie"))
	outside.header.Set("Origin", "http://console.example")
	plain := outside.submit(login, "/console/login", form)
	require.Equal(t, http.StatusForbidden, plain.status)
	require.Contains(t, plain.text(), "This page came over plain HTTP")
	require.Empty(t, plain.header.Get("Set-Cookie"))
}

var fieldAsset = regexp.MustCompile(`/console/assets/console\.css\?v=[0-9a-f]+`)

// asHost sends each request with the given Host header.
type asHost string

func (name asHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = string(name)
	return http.DefaultTransport.RoundTrip(r)
}

// A trusted reverse proxy may name the user in a header. The header is ignored
// from anybody else.
func TestProxyNamesTheUser(t *testing.T) {
	t.Parallel()
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	access := console.Access{UserHeader: "X-Forwarded-User", TrustedProxies: loopback, Operators: []string{"*"}}
	h := setupWith(t, access, pgtest.New(t))
	h.chargeInDoubt("pay-1", "order-1")
	v := h.visitor()
	page := v.get("/console")
	require.Equal(t, http.StatusForbidden, page.status)
	require.Contains(t, page.text(), "admits only users that its reverse proxy has authenticated")
	for _, names := range [][]string{{""}, {"ann", "bob"}, {"a\tb"}, {strings.Repeat("x", 101)}} {
		v.header["X-Forwarded-User"] = names
		require.Equal(t, http.StatusForbidden, v.get("/console").status, names)
	}
	v.header.Set("X-Forwarded-User", "ann@example.com")
	page = v.submit(v.get("/console/in-doubt"), "/console/ask", nil)
	require.Contains(t, page.text(), "Signed in as ann@example.com")
	require.NotContains(t, page.text(), "Log out", "the proxy does that")
	require.Equal(t, "ann@example.com", h.one(`SELECT detail ->> 'actor' FROM payments.journal WHERE event = 'operator_ask'`))

	other := setupWith(t, console.Access{
		UserHeader: "X-Forwarded-User", TrustedProxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")},
	}, pgtest.New(t))
	eve := other.visitor()
	eve.header.Set("X-Forwarded-User", "ann")
	require.Equal(t, http.StatusForbidden, eve.get("/console").status, "from an address that is not the proxy's")
}
