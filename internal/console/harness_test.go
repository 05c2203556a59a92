package console_test

import (
	"context"
	"fmt"
	"html"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const (
	apiKey   = "sk_test_merchant"
	password = "a password of tests"
)

// harness is a test server with the API, the console, a provider simulator and its own database. It runs no background
// reconciler.
type harness struct {
	t         *testing.T
	server    *httptest.Server
	simulator *pspsim.Simulator
	db        *pgtest.DB
	conn      *pgx.Conn
	log       *strings.Builder
	console   *console.Console
}

func setup(t *testing.T) *harness {
	t.Helper()
	return setupWith(t, console.Access{Password: password}, pgtest.New(t))
}

// setupWith starts a harness. As in production, the API connects with the application's database role, and the console
// connects as the owner of the schemas.
func setupWith(t *testing.T, access console.Access, db *pgtest.DB) *harness {
	t.Helper()
	return setupSimulated(t, access, db, pspsim.Options{Quiet: true})
}

func setupSimulated(t *testing.T, access console.Access, db *pgtest.DB, options pspsim.Options) *harness {
	t.Helper()
	ctx := t.Context()
	h := &harness{t: t, db: db, conn: db.Conn(t), log: &strings.Builder{}}
	require.NoError(t, apikeys.Store(ctx, h.conn, apiKey, "shop", ""))
	keys := psptest.Keys(t)

	h.server = httptest.NewUnstartedServer(nil)
	address := "http://" + h.server.Listener.Addr().String()
	options.NotifyURL = address
	simulator, sim := psptest.Simulate(t, options)
	h.simulator = simulator
	all, err := providers.Configured(keys.Configure(sim.URL, address), http.DefaultClient)
	require.NoError(t, err)
	log := slog.New(slog.NewTextHandler(&locked{out: h.log}, nil))
	config := server.DefaultConfig()
	config.AutoRefund = false // Staff then get a case for an extra payment.
	served, _ := servertest.New(t, db.AppURL, all, config, log)
	pages, err := served.NewConsole(ctx, db.Pool(t), access)
	require.NoError(t, err)
	h.console = pages
	serving := http.NewServeMux()
	serving.Handle("/", servertest.AddMetrics(served.API, served))
	serving.Handle(console.Root, pages)
	serving.Handle(console.Root+"/", pages)
	h.server.Config.Handler = serving
	h.server.Start()
	t.Cleanup(h.server.Close)
	return h
}

// locked is a log buffer that is safe for concurrent writes.
type locked struct {
	mu  sync.Mutex
	out io.Writer
}

func (l *locked) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.out.Write(line)
}

// charge sends a charge of 10.50 CNY and returns the status.
func (h *harness) charge(key, orderID string) int {
	h.t.Helper()
	return h.chargeAmount(key, orderID, 1050)
}

func (h *harness) chargeAmount(key, orderID string, amount int) int {
	h.t.Helper()
	return h.post("/v1/charges", key,
		fmt.Sprintf(`{"order_id":%q,"provider":"alipay","amount":%d,"currency":"CNY","subject":"Tea","buyer_id":"2088102146225135"}`, orderID, amount))
}

func (h *harness) post(path, key, body string) int {
	h.t.Helper()
	got := apiclient.Client{URL: h.server.URL, APIKey: apiKey}.Post(h.t.Context(), path, key, body)
	require.NoError(h.t, got.Err)
	return got.Status
}

// chargeInDoubt leaves a charge in doubt: the money moves, the provider's response is lost, and the status query that
// follows fails. When chargeInDoubt returns, the key's lease has expired.
func (h *harness) chargeInDoubt(key, orderID string) {
	h.t.Helper()
	require.NoError(h.t, h.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "drop_after", Times: 1}))
	require.NoError(h.t, h.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "error_before", Times: 1}))
	require.Equal(h.t, http.StatusGatewayTimeout, h.charge(key, orderID))
}

func (h *harness) one(sql string, args ...any) (value string) {
	h.t.Helper()
	require.NoError(h.t, h.conn.QueryRow(h.t.Context(), sql, args...).Scan(&value))
	return value
}

// visitor is an HTTP client with cookies, which stands in for a browser without JavaScript.
type visitor struct {
	*harness

	client *http.Client
	header http.Header
}

func (h *harness) visitor() *visitor {
	jar, err := cookiejar.New(nil)
	require.NoError(h.t, err)
	return &visitor{harness: h, client: &http.Client{Jar: jar}, header: http.Header{}}
}

// ann returns a new visitor who is logged in as "ann".
func (h *harness) ann() *visitor {
	h.t.Helper()
	v := h.visitor()
	page := v.get("/console")
	require.Contains(h.t, page.title(), "Log in")
	page = v.submit(page, "/console/login", url.Values{"name": {"ann"}, "password": {password}})
	require.Equal(h.t, http.StatusOK, page.status, page.body)
	require.Contains(h.t, page.title(), "Overview")
	return v
}

// answered is the final response that a visitor got, after any redirects.
type answered struct {
	status int
	header http.Header
	path   string
	body   string
}

func (p answered) title() string {
	found := regexp.MustCompile(`<h1>([^<]*)</h1>`).FindStringSubmatch(p.body)
	if found == nil {
		return ""
	}
	return html.UnescapeString(found[1])
}

// text is the page without its tags.
func (p answered) text() string {
	text := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(p.body, " ")
	return strings.Join(strings.Fields(html.UnescapeString(text)), " ")
}

// figure returns the text of the element with this HTML ID, such as a number on the "Live figures" page.
func (p answered) figure(id string) string {
	found := regexp.MustCompile(`id="` + id + `">([^<]*)<`).FindStringSubmatch(p.body)
	if found == nil {
		return ""
	}
	return found[1]
}

func (v *visitor) get(path string) answered {
	v.t.Helper()
	return v.do(http.MethodGet, path, nil)
}

var fieldPattern = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)

// submit posts the first form on the page that has the given action. It sends the form's hidden fields plus the given
// ones.
func (v *visitor) submit(from answered, action string, fields url.Values) answered {
	v.t.Helper()
	_, form, ok := strings.Cut(from.body, `action="`+action+`" method="post"`)
	require.True(v.t, ok, "no form for %s in %s", action, from.body)
	form, _, _ = strings.Cut(form, "</form>")
	sent := url.Values{}
	for _, field := range fieldPattern.FindAllStringSubmatch(form, -1) {
		sent.Set(html.UnescapeString(field[1]), html.UnescapeString(field[2]))
	}
	maps.Copy(sent, fields)
	return v.do(http.MethodPost, action, sent)
}

func (v *visitor) do(method, path string, form url.Values) answered {
	v.t.Helper()
	header := http.Header{}
	if form != nil {
		header = apiclient.Form.Clone()
	}
	maps.Copy(header, v.header)
	return v.send(method, path, header, form.Encode())
}

func (v *visitor) send(method, path string, header http.Header, body string) answered {
	v.t.Helper()
	got := apiclient.Client{URL: v.server.URL, Header: header, HTTP: v.client}.Send(context.WithoutCancel(v.t.Context()), method, path, "", body)
	require.NoError(v.t, got.Err)
	return answered{got.Status, got.Header, got.URL.RequestURI(), got.Body}
}
