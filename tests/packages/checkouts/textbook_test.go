//go:build slow

package checkouts

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/tier"
)

// serveStore serves an application of the page's first part. After POST /crash-next, it dies in its next piece of
// work: after the call to Alipay, or after a credit and before its commit.
const serveStore = `
import importlib, os, runpy, sys, uvicorn
import credit, store

create_trade, credit_order = store.create_trade, credit.credit_order

def create_and_die(db, buyer, order_id):
    result = create_trade(db, buyer, order_id)
    if take_flag():
        os.kill(os.getpid(), 9)
    return result

def credit_and_die(db, order_id):
    credit_order(db, order_id)
    if take_flag():
        os.kill(os.getpid(), 9)

flags = []
take_flag = lambda: flags and flags.pop()
store.create_trade, credit.credit_order = create_and_die, credit_and_die
app = importlib.import_module(sys.argv[1]).app
app.post("/crash-next")(lambda: flags.append(True))
app.post("/missed")(lambda: bool(runpy.run_module("missed")))
if sys.argv[1] == "guarded":
    import fastapi, guarded, payonce

    @app.post("/validate")
    @guarded.guard.route(scope="shop")
    def validate(claim: payonce.Claim, releases: bool, quantity: int = fastapi.Body(embed=True)):
        if quantity < 1:
            if releases:
                claim.release()
            raise fastapi.HTTPException(400)
uvicorn.run(app, host="127.0.0.1", port=int(os.environ["PORT"]), log_level="warning")
`

// textbook runs the textbook guard and the steps of docs/own-table.md side by side, on one database.
type textbook struct {
	database

	alipay        *pspsim.Simulator
	alipayURL     string
	before, after *process.Server
	// receiver gets Alipay's webhooks.
	receiver atomic.Pointer[process.Server]
}

func newTextbook(t *testing.T) *textbook {
	page := readFile(t, "docs/own-table.md")
	alipay, simulator := psptest.Simulate(t, pspsim.Options{Quiet: true, Buyer: pspsim.BuyerWaits})
	s := &textbook{
		database: newDatabase(t, joinBlocks(t, page, "textbook", "sql")), alipay: alipay, alipayURL: simulator.URL,
	}
	balancer := httptest.NewServer(&httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: s.receiver.Load().Address()})
		},
	})
	t.Cleanup(balancer.Close)
	files := map[string]string{"main.py": serveStore, "textbook.py": readFile(t, testdata+"textbook.py")}
	for _, name := range []string{"store.py", "credit.py", "guarded.py", "missed.py"} {
		files[name] = joinBlocks(t, page, "file "+name, "python")
	}
	command := append(findPython(t, "examples/fastapi-shop/dev/install-needs.sh"), writeFiles(t, files)+"/main.py")
	env := append(listAlipaySettings(t, simulator.URL), "NOTIFY_URL="+balancer.URL+"/webhooks/alipay")
	s.before = s.startServer(t, append(slices.Clone(command), "textbook"), env...)
	s.after = s.startServer(t, append(slices.Clone(command), "guarded"), env...)
	return s
}

// sale is one order. Its ID also names its buyer and its product.
type sale struct {
	*textbook

	t  *testing.T
	id string
}

func (s *textbook) sell(t *testing.T) sale {
	id := rand.Text()
	s.exec(t, "INSERT INTO products VALUES ($1, 5)", id)
	s.exec(t, "INSERT INTO orders VALUES ($1, $1, $1, 10)", id)
	return sale{s, t, id}
}

func (o sale) post(to *process.Server, key, order string) apiclient.Response {
	header := http.Header{"Content-Type": {"application/json"}, "X-User": {o.id}}
	body := fmt.Sprintf(`{"order_id":%q}`, order)
	return postUntilRun(o.t, apiclient.Client{URL: to.URL(), Header: header}, "/payments", key, body)
}

// start requires that a request gets the order's only trade.
func (o sale) start(to *process.Server, key string) apiclient.Response {
	got := o.post(to, o.id+key, o.id)
	require.Equal(o.t, http.StatusCreated, got.Status, got)
	require.JSONEq(o.t, fmt.Sprintf(`{"trade_no":%q}`, o.findTrade().TradeNo), got.Body)
	return got
}

func (o sale) findTrade() pspsim.Trade {
	trades := slices.DeleteFunc(o.alipay.Trades(), func(trade pspsim.Trade) bool { return trade.OutTradeNo != o.id })
	require.Len(o.t, trades, 1)
	return trades[0]
}

func (o sale) pay() { require.NoError(o.t, o.alipay.Act("alipay", o.id, "pay")) }

// notify sends a signed webhook, and reports whether each of its simultaneous deliveries was acknowledged.
func (o sale) notify(to *process.Server, event string, times int) bool {
	o.receiver.Store(to)
	var got struct{ Acknowledgements []struct{ Body string } }
	psptest.Control(o.t, o.alipayURL+"/notify", fmt.Sprintf(
		`{"provider":"alipay","out_trade_no":%q,"event":%q,"times":%d,"parallel":true}`, o.id, event, times), &got)
	require.Len(o.t, got.Acknowledgements, times)
	return !slices.ContainsFunc(got.Acknowledgements, func(a struct{ Body string }) bool { return a.Body != "success" })
}

// crash kills a server in the middle of a request's work, and starts it again.
func (o sale) crash(server *process.Server, request func()) {
	o.call(server, "/crash-next")
	request()
	server.Kill()
	require.NoError(o.t, server.Start(o.t.Context()))
}

func (o sale) call(server *process.Server, path string) {
	got := postUntilRun(o.t, apiclient.Client{URL: server.URL()}, path, "", "")
	require.Equal(o.t, http.StatusOK, got.Status, got)
}

// requireCredits counts the order's payment at the ledger, and its changes of stock and its mails.
func (o sale) requireCredits(credits int) {
	o.t.Helper()
	entries := o.findTrade().Entries
	require.Len(o.t, entries, 1)
	require.EqualValues(o.t, 1000, entries[0].Amount)
	require.Equal(o.t, []string{fmt.Sprint(5 - credits)},
		o.list(o.t, "SELECT stock::text FROM products WHERE sku = $1", o.id))
	require.Len(o.t, o.list(o.t, "SELECT order_id FROM mails WHERE order_id = $1", o.id), credits)
}

// finish pays, and delivers the webhook to each server in turn.
func (o sale) finish(receivers ...*process.Server) {
	o.pay()
	for _, receiver := range receivers {
		require.True(o.t, o.notify(receiver, "paid", 1))
		o.requireCredits(1)
	}
}

func TestSwitchFromTheTextbookGuard(t *testing.T) {
	t.Parallel()
	s := newTextbook(t)
	for name, pair := range map[string][2]*process.Server{
		"old, then new": {s.before, s.after}, "new, then old": {s.after, s.before}, "only new": {s.after, s.after},
	} {
		first, second := pair[0], pair[1]
		t.Run(name+"/two keys", func(t *testing.T) {
			o := s.sell(t)
			o.start(first, "tab-1")
			o.start(second, "tab-2")
			o.finish(first, second)
			require.JSONEq(t, `{"is_paid":true}`, o.post(second, o.id+"tab-3", o.id).Body)
			o.requireCredits(1)
		})
		t.Run(name+"/the client loses the response", func(t *testing.T) {
			o := s.sell(t)
			o.start(first, "")
			require.Equal(t, first == second, o.start(second, "").Header.Get("Idempotency-Replayed") == "true")
			o.finish(second, first)
		})
		for _, fault := range []string{"drop_after", "error_after", "error_before"} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				o := s.sell(t)
				require.NoError(t, s.alipay.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: fault}))
				require.GreaterOrEqual(t, o.post(first, o.id, o.id).Status, http.StatusInternalServerError)
				o.start(second, "") // at once, as with the textbook guard
				o.finish(first, second)
			})
		}
		if !tier.Includes(first == second) { // each crash costs a start of Python
			continue
		}
		t.Run(name+"/crash", func(t *testing.T) {
			o := s.sell(t)
			o.crash(first, func() { require.Error(t, o.post(first, o.id, o.id).Err) })
			s.ageAllKeys(t, "61 seconds")
			o.start(second, "")
			o.finish(second, first)
		})
	}
	t.Run("a crash in the webhook", func(t *testing.T) {
		for _, first := range []*process.Server{s.before, s.after} {
			if !tier.Includes(first == s.after) {
				continue
			}
			o := s.sell(t)
			o.start(first, "")
			o.pay()
			o.crash(first, func() { require.False(t, o.notify(first, "paid", 1)) })
			o.requireCredits(0)
			require.True(t, o.notify(s.after, "paid", 8))
			o.requireCredits(1)
		}
	})
	t.Run("simultaneous keys", func(t *testing.T) {
		o := s.sell(t)
		var sent sync.WaitGroup
		for i, server := range []*process.Server{s.before, s.after, s.before, s.after} {
			sent.Go(func() { assert.Equal(t, http.StatusCreated, o.post(server, fmt.Sprint(o.id, i), o.id).Status) })
		}
		sent.Wait()
		o.finish(s.after)
	})
	t.Run("another status comes first", func(t *testing.T) {
		for receiver, credits := range map[*process.Server]int{s.before: 0, s.after: 1} {
			o := s.sell(t)
			o.start(receiver, "")
			require.True(t, o.notify(receiver, "waiting", 1))
			o.pay()
			require.True(t, o.notify(receiver, "paid", 1))
			o.requireCredits(credits)
			unpaid := s.sell(t)
			o.call(s.after, "/missed")
			o.requireCredits(1)
			require.Empty(t, s.list(t, "SELECT order_id FROM mails WHERE order_id = $1", unpaid.id))
		}
	})
	t.Run("errors", func(t *testing.T) {
		o := s.sell(t)
		o.start(s.after, "")
		require.Equal(t, http.StatusBadRequest, o.post(s.after, "", o.id).Status)
		require.Equal(t, http.StatusUnprocessableEntity, o.post(s.after, o.id, "other").Status)
		for _, forged := range []string{"", "\xff", "sign=eA==&trade_status=TRADE_SUCCESS&out_trade_no=" + o.id} {
			got := postUntilRun(t, apiclient.Client{URL: s.after.URL()}, "/webhooks/alipay", "", forged)
			require.Equal(t, http.StatusBadRequest, got.Status, got)
		}
		o.finish(s.after)
	})
	t.Run("the recipe for invalid input in docs/middleware.md", func(t *testing.T) {
		client := apiclient.Client{URL: s.after.URL(), Header: http.Header{"Content-Type": {"application/json"}}}
		for _, test := range []struct {
			releases, quantity string
			first, corrected   int
		}{{"false", "0", 400, 422}, {"true", "0", 400, 200}, {"false", `"x"`, 422, 200}} {
			path, key := "/validate?releases="+test.releases, rand.Text()
			require.Equal(t, test.first, postUntilRun(t, client, path, key, `{"quantity":`+test.quantity+`}`).Status)
			require.Equal(t, test.corrected, postUntilRun(t, client, path, key, `{"quantity":1}`).Status, test)
		}
	})
	t.Run("TRADE_FINISHED after 400 days", func(t *testing.T) {
		earlier, later := s.sell(t), s.sell(t)
		earlier.start(s.before, "")
		earlier.finish(s.before)
		s.before.Kill()
		s.exec(t, "DROP TABLE idempotency_keys")
		later.start(s.after, "")
		later.finish(s.after)
		s.ageAllKeys(t, "400 days")
		s.exec(t, "CALL guard.purge()")
		require.Len(t, s.list(t, "SELECT key FROM guard.idempotency_keys WHERE key = $1", later.findTrade().TradeNo), 1)
		for _, o := range []sale{earlier, later} {
			require.True(t, o.notify(s.after, "finished", 1))
			o.requireCredits(1)
		}
	})
}
