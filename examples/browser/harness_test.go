//go:build slow

package browser_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/browsertest"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/nodeexample"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// disturbance simulates a network fault for one POST. It can call forward to pass the request on to the app.
type disturbance func(w http.ResponseWriter, r *http.Request, forward http.Handler)

func loseRequest(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func loseResponse(_ http.ResponseWriter, r *http.Request, forward http.Handler) {
	forward.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// shop is the example app and one browser. Between them is a proxy that records payment
// requests and can inject faults.
type shop struct {
	db      *pgtest.DB
	url     string
	browser context.Context

	mu      sync.Mutex
	disturb disturbance
	// keys has the Idempotency-Key header of each POST.
	keys []string
}

// startShop starts a copy of the Express app. edits are pairs of old and new text, which are replaced in its sources.
func startShop(t *testing.T, edits ...string) *shop {
	t.Helper()
	edits = append(edits, "new Guard({", "new Guard({ claimTimeout: 60,") // for a busy machine
	return startApp(t, nodeexample.Prepare(t), "server.js", edits)
}

// startDjango is startShop for the Django app, which has only the form.
func startDjango(t *testing.T, edits ...string) *shop {
	t.Helper()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	venv, err := clientapps.FindPython(t.Context(), root)
	require.NoError(t, err)
	python := []string{"env", "PYTHONPATH=" + root + "/clients/python", venv + "/bin/python3", "-B"}
	return startApp(t, python, "django_form.py", append(edits, "Guard()", "Guard(claim_timeout=60)"))
}

func startApp(t *testing.T, interpreter []string, program string, edits []string) *shop {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{program, "shop.js", "pay.js", "tables.sql"} {
		source, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.NewReplacer(edits...).Replace(string(source))), 0o600))
	}
	s := &shop{db: pgtest.New(t)}
	app, err := clientapps.Start(t.Context(), append(interpreter, dir+"/"+program), t.Output(),
		"DATABASE_URL="+s.db.URL, "NODE_ENV=production")
	require.NoError(t, err)
	t.Cleanup(app.Kill)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: app.Address})
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if disturb := s.record(r); disturb != nil {
			disturb(w, r, forward)
		} else {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	s.url, s.browser = proxy.URL, browsertest.New(t)
	require.NoError(t, chromedp.Do(s.browser))
	return s
}

func (s *shop) record(r *http.Request) disturbance {
	if r.Method != http.MethodPost {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = append(s.keys, r.Header.Get("Idempotency-Key"))
	return s.disturb
}

func (s *shop) setNetwork(disturb disturbance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disturb = disturb
}

func (s *shop) countPosts() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.keys)
}

// countKeys counts the different keys that were sent.
func (s *shop) countKeys() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(slices.Compact(slices.Sorted(slices.Values(s.keys))))
}

// purchase is one order, with a tab that shows it.
type purchase struct {
	*shop
	t           *testing.T
	conn        *pgx.Conn
	order, page string
	tab         context.Context
}

// begin opens a new order in a new tab. recipe selects the page: "form" or "fetch". It resets the recorded keys and
// the injected fault, so a shop can run only one purchase at a time.
func (s *shop) begin(t *testing.T, recipe string) *purchase {
	t.Helper()
	s.mu.Lock()
	s.keys, s.disturb = nil, nil
	s.mu.Unlock()
	order := strings.ReplaceAll(t.Name(), "/", "-")
	return (&purchase{shop: s, t: t, conn: s.db.Conn(t), order: order, page: fmt.Sprintf("%s/%s/%s", s.url, recipe, order)}).openTab()
}

// openTab shows the purchase in another tab.
func (p *purchase) openTab() *purchase {
	p.t.Helper()
	other := *p
	tab, closeTab := chromedp.NewContext(p.browser)
	p.t.Cleanup(closeTab)
	require.NoError(p.t, chromedp.Do(tab))
	other.tab = tab
	other.do(chromedp.Navigate(p.page))
	return &other
}

func (p *purchase) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.tab, browsertest.Patience)
	defer cancel()
	require.NoError(p.t, chromedp.Do(ctx, steps...))
}

func evaluate[T any](p *purchase, script string) (T, error) {
	ctx, cancel := context.WithTimeout(p.tab, browsertest.Patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

// pay enters a quantity and clicks Pay. It returns the click action, which uses coordinates, so that a test can repeat
// it even while the browser is navigating away.
func (p *purchase) pay(quantity int) chromedp.Action[chromedp.Void] {
	p.t.Helper()
	p.do(chromedp.SetValue(chromedp.CSS("[name=quantity]"), fmt.Sprint(quantity)))
	at, err := evaluate[[2]float64](p, `{ const { x, y } = document.querySelector('button').getBoundingClientRect(); [x + 5, y + 5] }`)
	require.NoError(p.t, err)
	click := chromedp.MouseClickXY(at[0], at[1])
	p.do(click)
	return click
}

func (p *purchase) waitFor(what string, holds func() bool) {
	p.t.Helper()
	require.Eventually(p.t, holds, browsertest.Patience, 20*time.Millisecond, "waiting for %s", what)
}

// waitForText waits until the page shows the text. It ignores errors, because reading the
// page fails during navigation.
func (p *purchase) waitForText(text string) {
	p.t.Helper()
	p.waitFor(text, func() bool {
		shown, err := evaluate[string](p, `document.body.innerText`)
		return err == nil && strings.Contains(shown, text)
	})
}

// holdCharge clicks Pay, and blocks the app's handler in the middle of the charge until release is called.
func (p *purchase) holdCharge(quantity int) (click chromedp.Action[chromedp.Void], release func()) {
	p.t.Helper()
	tx, err := p.db.Conn(p.t).Begin(p.t.Context())
	require.NoError(p.t, err)
	_, err = tx.Exec(p.t.Context(), "LOCK public.ticket_charges IN SHARE MODE")
	require.NoError(p.t, err)
	click = p.pay(quantity)
	p.waitFor("the handler", func() bool {
		var waits bool
		err := tx.QueryRow(p.t.Context(), `
			SELECT count(*) > 0 FROM pg_locks
			 WHERE NOT granted AND relation = 'public.ticket_charges'::regclass
			   AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`).Scan(&waits)
		return err == nil && waits
	})
	return click, func() { require.NoError(p.t, tx.Rollback(p.t.Context())) }
}

// requireCharges waits until all handlers have finished, and then checks the ticket quantity of
// each of the order's charges.
func (p *purchase) requireCharges(want ...int) {
	p.t.Helper()
	p.waitFor("the handlers to end", func() bool {
		var running int
		err := p.conn.QueryRow(p.t.Context(),
			"SELECT count(*) FROM guard.idempotency_keys WHERE completed_at IS NULL AND lease_until > now()").Scan(&running)
		return err == nil && running == 0
	})
	var got []int
	require.NoError(p.t, p.conn.QueryRow(p.t.Context(), "SELECT array_agg(quantity) FROM public.ticket_charges WHERE order_id = $1", p.order).Scan(&got))
	require.Equal(p.t, want, got)
}
