//go:build slow

package checkouts

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

var languages = []string{"python", "node"}

// shop is a printed checkout with its Stripe client, its database and its simulated Stripe.
type shop struct {
	database

	server         *process.Server
	stripe         *pspsim.Simulator
	stripeURL, key string
	// passed is how many seconds older than they are Stripe's objects seem.
	passed atomic.Int64
	// beforeCall runs before Stripe handles a call.
	beforeCall atomic.Pointer[func(*http.Request)]
}

func readPage(t *testing.T, language string) string {
	return readFile(t, "clients/"+language+"/docs/reconciling.md")
}

func newShop(t *testing.T, tables string) *shop {
	s := &shop{database: newDatabase(t, tables), key: psptest.Keys(t).StripeSecretKey}
	s.stripe, _ = psptest.Simulate(t, pspsim.Options{Quiet: true})
	server := httptest.NewServer(s.ageObjects(s.stripe.Handler()))
	t.Cleanup(server.Close)
	s.stripeURL = server.URL
	return s
}

var createdField = regexp.MustCompile(`"created": ?(\d+)`)

// ageObjects moves the creation times in Stripe's lists and their filters, as ageKeys moves those of the keys.
func (s *shop) ageObjects(stripe http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if hook := s.beforeCall.Load(); hook != nil {
			(*hook)(r)
		}
		if r.Method != http.MethodGet {
			stripe.ServeHTTP(w, r)
			return
		}
		passed, query, got := s.passed.Load(), r.URL.Query(), httptest.NewRecorder()
		for _, name := range []string{"created[gte]", "created[lte]"} {
			if limit, err := strconv.ParseInt(query.Get(name), 10, 64); err == nil {
				query.Set(name, fmt.Sprint(limit+passed))
			}
		}
		r.URL.RawQuery = query.Encode()
		stripe.ServeHTTP(got, r)
		maps.Copy(w.Header(), got.Header())
		w.Header().Del("Content-Length")
		w.WriteHeader(got.Code)
		_, _ = w.Write(createdField.ReplaceAllFunc(got.Body.Bytes(), func(field []byte) []byte {
			created, _ := strconv.ParseInt(string(createdField.FindSubmatch(field)[1]), 10, 64) // it has only digits
			return fmt.Append(nil, `"created":`, created-passed)
		}))
	}
}

// readClient returns the Stripe client that the manual prints.
func readClient(t *testing.T, language string) string {
	if language == "python" {
		return joinBlocks(t, readFile(t, "docs/tutorial-guard.md"), "file provider.py", "python")
	}
	return joinBlocks(t, readFile(t, "clients/node/docs/stripe.md"), "", "js")
}

func (s *shop) start(t *testing.T, language string) {
	fence := map[string]string{"python": "python", "node": "js"}[language]
	s.serve(t, language, joinBlocks(t, readPage(t, language), "", fence), readClient(t, language))
}

// serve runs the code of a checkout with the code of a Stripe client.
func (s *shop) serve(t *testing.T, language, checkout, client string) {
	if language == "python" {
		s.servePython(t, checkout, client)
	} else {
		s.serveNode(t, checkout, client)
	}
}

func (s *shop) servePython(t *testing.T, checkout, client string) {
	settings := strings.NewReplacer("http://127.0.0.1:9090", s.stripeURL,
		"keys/stripe-secret-key.txt", writeFiles(t, map[string]string{"key": s.key})+"/key")
	folder := writeFiles(t, map[string]string{
		"checkout.py": checkout,
		"provider.py": settings.Replace(client),
		"main.py":     readFile(t, "tests/packages/matrix/pages/python/main.py"),
	})
	s.server = s.startServer(t, append(findPython(t, "tests/payments/shops/install-needs.sh"), folder+"/main.py"))
}

func (s *shop) serveNode(t *testing.T, checkout, client string) {
	folder := writeFiles(t, map[string]string{
		"checkout.mjs": checkout,
		"provider.mjs": client,
		"main.mjs":     readFile(t, "tests/packages/matrix/pages/node/main.mjs"),
	})
	modules := run(t, "scripts/npm-packages.sh", "tests/packages/conformance")
	payonce, err := filepath.Abs(root + "/clients/node")
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(folder+"/node_modules", 0o750)) // import ignores NODE_PATH
	for name, path := range map[string]string{
		"express": modules + "/express", "pg": modules + "/pg", "payonce": payonce,
		"stripe": run(t, "scripts/npm-packages.sh", "examples/payouts") + "/stripe",
	} {
		require.NoError(t, os.Symlink(path, folder+"/node_modules/"+name))
	}
	node := run(t, "scripts/conda-packages.sh", "scripts/node") + "/bin/node"
	s.server = s.startServer(t, []string{node, folder + "/main.mjs"},
		"NODE_PATH="+modules, "STRIPE_URL="+s.stripeURL, "STRIPE_SECRET_KEY="+s.key)
}

// purchase is one buyer's order of a product that nobody else buys.
type purchase struct {
	*shop

	t                            *testing.T
	buyer, customer, card, order string
	// earlier counts the trades that Stripe had before this purchase.
	earlier int
}

// placeOrder saves a test card for a new customer, and orders a product.
func (s *shop) placeOrder(t *testing.T, testCard string) *purchase {
	s.passed.Store(0)
	p := &purchase{shop: s, t: t, buyer: rand.Text(), earlier: len(s.stripe.Trades())}
	var err error
	p.customer, p.card, err = s.stripe.SaveStripeCard(testCard)
	require.NoError(t, err)
	s.exec(t, "INSERT INTO products VALUES ($1, 1000, 5)", p.buyer)
	got := p.post("/orders", "order", fmt.Sprintf(`{"sku":%q}`, p.buyer))
	var placed struct{ Order string }
	require.NoError(t, json.Unmarshal([]byte(got.Body), &placed), got)
	require.Equal(t, http.StatusCreated, got.Status, got)
	p.order = placed.Order
	return p
}

func (p *purchase) post(path, key, body string) apiclient.Response {
	header := http.Header{"Content-Type": {"application/json"}, "X-User": {p.buyer}, "X-Customer": {p.customer}}
	return postUntilRun(p.t, apiclient.Client{URL: p.server.URL(), Header: header}, path, key, body)
}

// postUntilRun repeats a request only if the guard refused it because the machine is busy.
func postUntilRun(t *testing.T, client apiclient.Client, path, key, body string) apiclient.Response {
	client.HTTP = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // uvicorn hangs up after a 500
	client.Retry = apiclient.Retry{While: apiclient.Response.IsBusy, Times: 10, Pause: time.Second}
	return client.Post(t.Context(), path, key, body)
}

// pay returns the response's status, and its result or code. The languages differ in the body of a 500.
func (p *purchase) pay(key string) string {
	got := p.post("/orders/"+p.order+"/pay", key, fmt.Sprintf(`{"card":%q}`, p.card))
	var body struct{ Result string }
	if got.Status == http.StatusInternalServerError || json.Unmarshal([]byte(got.Body), &body) != nil {
		return fmt.Sprint(got.Status)
	}
	return fmt.Sprint(got.Status, " ", cmp.Or(body.Result, got.Code))
}

func (p *purchase) arm(op, fault string) {
	require.NoError(p.t, p.stripe.Arm(pspsim.Fault{Provider: "stripe", Op: op, Fault: fault}))
}

// loseCharge lets Stripe charge the card and respond with an error. It returns the charge.
func (p *purchase) loseCharge() string {
	p.arm("charge", "error_after")
	require.Equal(p.t, "500", p.pay("pay"))
	return p.findIntent().TradeNo
}

// findIntent returns the purchase's only PaymentIntent.
func (p *purchase) findIntent() pspsim.Trade {
	trades := p.stripe.Trades()[p.earlier:]
	require.Len(p.t, trades, 1)
	return trades[0]
}

func (p *purchase) act(action string) {
	require.NoError(p.t, p.stripe.Act("stripe", p.findIntent().TradeNo, action))
}

func (p *purchase) sellOut() { p.exec(p.t, "UPDATE products SET stock = 0 WHERE sku = $1", p.buyer) }

func (p *purchase) pass(d time.Duration) {
	interval := fmt.Sprint(int64(d.Seconds()), " seconds")
	p.passed.Add(int64(d.Seconds()))
	p.ageKeys(p.t, interval)
	p.exec(p.t, "UPDATE refunds SET due_at = due_at - $1::text::interval", interval)
}

func (p *purchase) reconcileAfter(d time.Duration) {
	p.pass(d)
	got := p.post("/reconcile", "", "{}")
	require.Equal(p.t, http.StatusOK, got.Status, got)
}

// ending is how a purchase ended. The ledger counts its charges, and those that were returned by a refund or dispute.
type ending struct{ charges, orders, returned int }

// settle runs the reconciler for a day, and requires that no work is left, and that Stripe can take no more money.
func (p *purchase) settle() (end ending) {
	for _, d := range []time.Duration{time.Minute, 2 * time.Hour, 24 * time.Hour} {
		p.reconcileAfter(d)
	}
	require.Empty(p.t, p.list(p.t, "SELECT key FROM guard.idempotency_keys WHERE note IS NOT NULL"+
		" UNION SELECT charge FROM refunds WHERE NOT is_refunded"), "unfinished work")
	paying := p.list(p.t, "SELECT charge FROM orders WHERE id = $1 AND charge IS NOT NULL", p.order)
	for _, trade := range p.stripe.Trades()[p.earlier:] {
		require.False(p.t, trade.Payable, "%s can still be paid", trade.TradeNo)
		if len(trade.Entries) == 0 {
			continue
		}
		var kept int64
		for _, entry := range trade.Entries {
			kept += entry.Amount * map[string]int64{
				"charge": 1, "refund": -1, "refund_failed": 1, "dispute": -1, "dispute_won": 1,
			}[entry.Kind]
		}
		if end.charges++; kept == 0 {
			end.returned++
		} else if len(paying) == 1 && paying[0] == trade.TradeNo {
			end.orders++
		}
	}
	require.Len(p.t, paying, end.orders, "the order lacks its charge")
	return end
}
