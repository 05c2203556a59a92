//go:build slow

package console_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/servertest"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// These tests follow users through the console of the real program, in a real browser.
func TestJourneys(t *testing.T) {
	t.Parallel()
	program := servertest.Build(t)
	for name, journey := range map[string]func(t *testing.T, program string){
		"newcomer": newcomer, "support": supportStaff, "operator": operatorInAConsole, "operator in a shell": operatorInAShell,
		"without JavaScript": withoutJavaScript, "live updates": liveUpdates, "keyboard": keyboardAlone,
		"accessibility": accessibility, "pictures": pictures, "double payment": doublePayment, "layout": layout,
		"held orders": heldOrders,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			journey(t, program)
		})
	}
}

// running is a payonce server that runs as a separate process, with its own database and provider simulator.
type running struct {
	*demoenv.Server

	t         *testing.T
	program   string
	db        *pgtest.DB
	conn      *pgx.Conn
	simulator *demoenv.Simulator
	env       []string
}

// nowhere is an address that nobody listens on.
var nowhere = "http://" + freeport.Closed()

// serve starts `payonce serve` with the console on.
func serve(t *testing.T, program string) *running {
	t.Helper()
	db := pgtest.New(t)
	r := &running{t: t, program: program, db: db, conn: db.Conn(t)}
	require.NoError(t, apikeys.Store(t.Context(), r.conn, apiKey, "shop", ""))
	// Webhooks go nowhere, so a payment stays in doubt until somebody queries it.
	r.simulator = servertest.StartSimulator(t, nowhere)
	r.env = append(r.simulator.Environment(nowhere), "PAYONCE_DATABASE_URL="+db.AppURL)
	r.Server = servertest.Start(t, demoenv.ServerOptions{
		Binary: program, Args: []string{"serve", "--number-prefix", "none", "--second-payment", "case"},
		Environment: append(r.env, "PAYONCE_CONSOLE_PASSWORD="+password, "PAYONCE_CONSOLE_DATABASE_URL="+db.URL),
	})
	t.Cleanup(func() { require.NoError(t, r.Stop()) })
	return r
}

// makePendingDue makes the status queries of all pending movements due now. It skips rows that the server has locked,
// so call it in a loop.
func (r *running) makePendingDue() {
	r.t.Helper()
	_, err := r.conn.Exec(r.t.Context(), testenv.UpdateUnlockedSQL("payments.movements", "due_at = now()", "status = 'pending'"))
	require.NoError(r.t, err)
}

// charge posts body to /v1/charges and returns the HTTP status.
func charge(t *testing.T, url, apiKey, key, body string) int {
	t.Helper()
	got := apiclient.Client{URL: url, APIKey: apiKey}.Post(t.Context(), "/v1/charges", key, body)
	require.NoError(t, got.Err)
	return got.Status
}

func (r *running) charge(provider, key, orderID string) int {
	r.t.Helper()
	// The tests request status queries through the console. These triggers postpone the server's automatic queries by
	// an hour, so that the server does not resolve a charge first.
	_, err := r.conn.Exec(r.t.Context(), `DO $do$ BEGIN
		CREATE FUNCTION public.defer_query() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.due_at := now() + '1 hour'; RETURN NEW; END $$;
		CREATE TRIGGER defer_query BEFORE INSERT ON payments.movements FOR EACH ROW WHEN (NEW.kind = 'charge') EXECUTE FUNCTION public.defer_query();
		CREATE TRIGGER defer_next_query BEFORE UPDATE ON payments.movements FOR EACH ROW
			WHEN (NEW.kind = 'charge' AND 'in_doubt' IN (OLD.status, NEW.status) AND NEW.due_at > clock_timestamp()) EXECUTE FUNCTION public.defer_query();
		EXCEPTION WHEN duplicate_function THEN NULL; END $do$`)
	require.NoError(r.t, err)
	method := map[string]string{"wechat": `"method":"native",`}[provider]
	return charge(r.t, r.URL(), apiKey, key,
		fmt.Sprintf(`{"order_id":%q,"provider":%q,%s"amount":1050,"currency":"CNY","subject":"Tea"}`, orderID, provider, method))
}

// inDoubt leaves a charge in doubt: the money moved and the response was lost. It postpones the
// server's own status query, which would otherwise run after two seconds.
func (r *running) inDoubt(key, orderID string) {
	r.t.Helper()
	require.NoError(r.t, r.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "drop_after"}))
	require.NoError(r.t, r.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "drop_after"}))
	status := r.charge("alipay", key, orderID)
	for start := time.Now(); status == http.StatusServiceUnavailable && time.Since(start) < patience; time.Sleep(time.Second) {
		status = r.charge("alipay", key, orderID) // retry, as a client does if the database is slow
	}
	require.Equal(r.t, http.StatusGatewayTimeout, status)
}

func (r *running) one(sql string, args ...any) (value string) {
	r.t.Helper()
	require.NoError(r.t, r.conn.QueryRow(r.t.Context(), sql, args...).Scan(&value))
	return value
}

// run runs the program as the owner of the schemas, as an operator does in a shell.
func (r *running) run(stdin string, args ...string) (output string, code int) {
	r.t.Helper()
	command := exec.CommandContext(r.t.Context(), r.program, args...)
	command.Env = append(r.env, "PAYONCE_DATABASE_URL="+r.db.URL, "PATH="+os.Getenv("PATH"))
	command.Stdin = strings.NewReader(stdin)
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	if err := command.Run(); err != nil {
		var ended *exec.ExitError
		require.ErrorAs(r.t, err, &ended)
	}
	return out.String(), command.ProcessState.ExitCode()
}

// A newcomer follows the README: they start `payonce dev`, send the example charge twice, inject the example fault,
// and read the order's timeline in the console.
func newcomer(t *testing.T, program string) {
	t.Helper()
	sim, err := freeport.Address(t.Context())
	require.NoError(t, err)
	dir, databaseURL := t.TempDir(), pgtest.New(t).URL
	server := servertest.Start(t, demoenv.ServerOptions{
		Binary: program, Args: []string{"dev", "--sim-listen", sim, "--data-dir", dir}, Dir: dir, Name: "dev",
		Environment: []string{"PAYONCE_DATABASE_URL=" + databaseURL},
	})
	t.Cleanup(func() { require.NoError(t, server.Stop()) })
	said := server.ReadLog()
	require.Contains(t, said, "The console, with each order's timeline: "+server.URL()+"/console\n")
	require.Contains(t, said, "(any name, password payonce-in-dev)\n")

	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	require.Contains(t, string(readme), "<http://127.0.0.1:8080/console>")
	require.Contains(t, string(readme), "`payonce-in-dev`")
	// Run the README's own commands, with this server's addresses substituted.
	shell := func(lines string) string {
		lines = strings.NewReplacer("127.0.0.1:8080", server.Address(), "127.0.0.1:9090", sim).Replace(lines)
		output, err := exec.CommandContext(t.Context(), "bash", "-ec", lines).CombinedOutput()
		require.NoError(t, err, "%s: %s", lines, output)
		return string(output)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(readme), -1)
	line := func(with string) string {
		for _, block := range blocks {
			if strings.Contains(block[1], with) {
				return block[1]
			}
		}
		require.Fail(t, "not in the README", with)
		return ""
	}
	pay := line("/v1/charges")
	require.NotContains(t, shell(pay), "Idempotency-Replayed")
	require.Contains(t, shell(pay), "Idempotency-Replayed: true")
	require.Contains(t, shell(line("/faults")), `"status":"succeeded"`, "the provider is asked after the cut")
	shell(program + " reconcile --data-dir '" + dir + "' --database-url '" + databaseURL + "'") // queries the same simulator
	b := newBrowser(t)
	b.open(server.URL() + "/console")
	require.Equal(t, "Log in", b.text("h1"))
	b.logIn("Nina", "payonce-in-dev")
	require.Equal(t, "Overview", b.text("h1"))
	require.Equal(t, "q", eval[string](b, `document.activeElement.id`), "a number can be pasted at once")
	b.submit("nav a[href='/console/live']")
	require.Equal(t, "3", b.text("#f-requests"))
	require.Equal(t, "1", b.text("#f-replays"))
	require.Equal(t, "1", b.text("#f-prevented"))

	b.fill("#q", "order-1")
	b.submit("form[role=search] button")
	require.Equal(t, "Order order-1", b.text("h1"))
	for start := time.Now(); !strings.Contains(b.text(".answer"), "Paid ¥10.00 with Alipay"); time.Sleep(100 * time.Millisecond) {
		require.Less(t, time.Since(start), patience, "Alipay's notification arrives")
		b.do(chromedp.Reload())
	}
	require.Regexp(t, `A payment of ¥10.00 with Alipay began. .* the buyer (had )?paid ¥10.00.`, b.text(".timeline"))
	require.NotContains(t, b.text("body"), "sk_dev_payonce")

	// The README's picture shows the order whose response was lost.
	require.Contains(t, string(readme), "search for `order-2`")
	b.fill("#q", "order-2")
	b.submit("form[role=search] button")
	require.Contains(t, b.text(".answer"), "10.00 with Stripe")
	require.Contains(t, b.text(".timeline"), "Stripe did not respond")
	for start := time.Now(); !strings.Contains(b.text(".timeline"), "was notified"); time.Sleep(time.Second / 10) {
		require.Less(t, time.Since(start), patience, "the shop is notified")
		b.do(chromedp.Reload())
	}
	b.scheme("light")
	for _, language := range []string{"en", "zh"} {
		b.open(server.URL() + "/console/login?next=/console&lang=" + language)
		b.open(server.URL() + "/console/order?id=order-2")
		recordPicture(t, b, "console-order."+language+".png", 795)
	}
	b.quiet()
}

// An operator finds two payments in doubt in the console, and requests a status query for each. The first query
// resolves its payment. The second gets no response, so the operator resolves that payment manually.
func operatorInAConsole(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	r.inDoubt("pay-1", "order-1")
	r.inDoubt("pay-2", "order-2")

	b := newBrowser(t)
	b.open(r.URL() + "/console")
	b.logIn("Ann", password)
	b.submit("nav a[href='/console/live']")
	require.Equal(t, "2", b.text("#f-in-doubt"))
	b.submit("nav a[href='/console/in-doubt']")
	require.Contains(t, b.text("main"), "order-1")
	b.do(chromedp.EmulateViewport(375, 640))
	require.LessOrEqual(t, eval[float64](b, `document.querySelector("tbody form button").getBoundingClientRect().right`), 375.0,
		"a phone shows the button without scrolling")
	b.do(chromedp.EmulateViewport(1200, 800))
	b.ask("order-1", "The provider responded, and the outcome is recorded.", "succeeded")
	require.Equal(t, "Order order-1", b.text("h1"))
	require.Contains(t, b.text(".timeline"), "Ann requested the status from Alipay.")
	require.Equal(t, "completed", r.one(`SELECT state FROM guard.inspect(p_scope => 'shop', p_key => 'pay-1')`))

	b.submit("nav a[href='/console/in-doubt']")
	require.NotContains(t, b.text("main"), "order-1")
	require.NoError(t, r.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "drop_after", Times: 1000}))
	b.ask("order-2", "The provider reported no outcome.", "in doubt")
	b.click(".technical summary")
	b.submit(".technical a[href*='/console/key']")
	require.Equal(t, "Key pay-2", b.text("h1"))
	b.click("input[value=moved]")
	b.fill("#trade_no", "T4711")
	b.fill("#reason", "seen in Alipay's console, ticket 4711")
	b.submit(".decide button")
	require.Contains(t, b.text(".review"), "T4711")
	b.click("#confirm")
	b.submit("button.grave")
	require.Contains(t, b.text(".notice"), "Recorded as succeeded.")
	require.Contains(t, b.text(".timeline"), "seen in Alipay's console, ticket 4711")
	require.Equal(t, "Ann", r.one(`SELECT actor FROM guard.operator_log`))
	b.submit("nav a[href='/console/live']")
	require.Equal(t, "0", b.text("#f-in-doubt"))
	require.Equal(t, http.StatusCreated, r.charge("alipay", "pay-2", "order-2"), "the client's retry gets the stored answer")
	require.Len(t, r.simulator.Ledger(), 2, "no money moved by hand")
	b.quiet()
}

// ask clicks an order's status query button, checks the notice, and waits until the page shows the given state. It
// skips the notice check if the server was already running a query of its own.
func (b *browser) ask(orderID, notice, state string) {
	b.t.Helper()
	b.submit("form:has(input[value='" + orderID + "']) button")
	if !strings.Contains(b.text(".notice"), "A status query is already running.") {
		require.Contains(b.t, b.text(".notice"), notice)
	}
	for start := time.Now(); b.text("td .state") != state; time.Sleep(100 * time.Millisecond) {
		require.Less(b.t, time.Since(start), patience, "%s is %s", orderID, state)
		b.do(chromedp.Reload())
	}
}

// An operator does the same as in operatorInAConsole, with shell commands.
func operatorInAShell(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	r.inDoubt("pay-1", "order-1")
	output, code := r.run("", "keys", "list", "--state", "in_doubt")
	require.Zero(t, code, output)
	require.Regexp(t, `(?m)^shop +pay-1 +in_doubt `, output)
	output, code = r.run("", "orders", "show", "order-1")
	require.Zero(t, code, output)
	require.Contains(t, output, "Nobody knows yet whether the buyer paid.")
	_, err := r.conn.Exec(t.Context(), `UPDATE payments.movements SET due_at = pg_catalog.clock_timestamp()`)
	require.NoError(t, err)
	// The running server also queries the provider, so either the server or this command may resolve the payment.
	output, code = r.run("", "reconcile")
	require.Zero(t, code, output)
	require.Eventually(t, func() bool {
		output, _ = r.run("", "keys", "list", "--state", "in_doubt")
		return output == "no such keys\n"
	}, patience, 100*time.Millisecond)
	output, code = r.run("", "orders", "show", "order-1")
	require.Zero(t, code, output)
	require.Contains(t, output, "We asked; the buyer had paid ¥10.50.")

	require.NoError(t, r.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "query", Fault: "drop_after", Times: 1000}))
	r.inDoubt("pay-2", "order-2")
	output, code = r.run("yes\n", "keys", "resolve", "shop", "pay-2", "--moved", "--trade-no", "T4711",
		"--reason", "seen in Alipay's console, ticket 4711", "--actor", "Ann")
	require.Zero(t, code, output)
	require.Contains(t, output, "of order order-2 is succeeded")
	require.Equal(t, http.StatusCreated, r.charge("alipay", "pay-2", "order-2"), "the client's retry gets the stored answer")
	require.Len(t, r.simulator.Ledger(), 2)
}

// Everything works without JavaScript: a user can search, query, resolve and log out.
func withoutJavaScript(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	r.inDoubt("pay-1", "order-1")
	b := newBrowser(t)
	b.withoutScripts()
	b.open(r.URL() + "/console/search?q=pay-1")
	b.logIn("Ann", password)
	require.Equal(t, "Order order-1", b.text("h1"), "where the login was asked for")
	b.submit("nav a[href='/console/live']")
	require.Equal(t, "Refresh", b.text("a.refresh"), "instead of live updates")
	b.submit("nav a[href='/console/in-doubt']")
	b.ask("order-1", "The provider responded", "succeeded")
	b.submit("a[hreflang]")
	require.Equal(t, "订单 order-1", b.text("h1"))
	b.submit(".person button")
	require.Equal(t, "登录", b.text("h1"))
	b.quiet()
}

// With JavaScript, a lease counts down and the figures and keys refresh by themselves, until the user
// pauses them.
func liveUpdates(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	b := newBrowser(t)
	b.open(r.URL() + "/console/live")
	b.logIn("Ann", password)
	require.Equal(t, "0", b.text("#f-requests"))
	require.Equal(t, "claimed", r.one(`
		SELECT outcome FROM guard.claim(p_scope => 'shop', p_key => 'held-1', p_request_path => 'POST /v1/charges',
		       p_request_hash => pg_catalog.sha256('x'), p_lease => '1 hour')`))
	require.Equal(t, http.StatusCreated, r.charge("alipay", "pay-1", "order-1"))
	b.eventually("#f-requests", "1")
	b.eventually("main", "held-1")
	first := b.text("[data-left]")
	require.Regexp(t, `^3[56]\d\d s$`, first)
	for start := time.Now(); b.text("[data-left]") == first; time.Sleep(100 * time.Millisecond) {
		require.Less(t, time.Since(start), patience, "the lease counts down")
	}

	require.Equal(t, "Pause updates", b.text("button.pause"))
	b.click("button.pause")
	require.Equal(t, "Resume updates", b.text("button.pause"))
	require.Equal(t, http.StatusCreated, r.charge("alipay", "pay-2", "order-2"))
	require.Equal(t, "1", b.text("#f-requests"), "paused")
	b.click("button.pause")
	b.eventually("#f-requests", "2")

	// A refresh does not discard text that the user has begun to type.
	_, err := r.conn.Exec(t.Context(), `SELECT payments.open_case('shop', 'oversold', 'order-1', NULL, NULL, '{}')`)
	require.NoError(t, err)
	b.open(r.URL() + "/console/order?id=order-1")
	b.click(".case summary")
	b.fill(".case [name=reason]", "sent from")
	b.script(`document.activeElement.blur()`)
	time.Sleep(6 * time.Second)
	require.Equal(t, "sent from", eval[string](b, `document.querySelector(".case [name=reason]").value`))
	b.quiet()
}

// A user with only a keyboard can skip the navigation, move through a form and reach its error
// messages.
func keyboardAlone(t *testing.T, program string) {
	t.Helper()
	r := serve(t, program)
	r.inDoubt("pay-1", "order-1")
	b := newBrowser(t)
	b.open(r.URL() + "/console/key?scope=shop&key=pay-1")
	for range 3 {
		b.tab()
	}
	focus := `(() => { const e = document.activeElement; return e.id || e.className || e.textContent; })()`
	b.do(chromedp.Focus(css("#name")))
	b.press("Ann")
	b.tab()
	require.Equal(t, "password", eval[string](b, focus))
	b.press(password)
	_, err := chromedp.RunResponse(b.ctx, chromedp.KeyEvent(kb.Enter))
	require.NoError(t, err)
	require.Equal(t, "Key pay-1", b.text("h1"))

	b.tab()
	require.Equal(t, "skip", eval[string](b, focus))
	require.GreaterOrEqual(t, eval[float64](b, `document.activeElement.getBoundingClientRect().left`), 0.0, "it can be seen")
	b.press(kb.Enter)
	require.Equal(t, "content", eval[string](b, focus))
	var way []string
	for len(way) < 12 && !slices.Contains(way, "Review the decision") {
		b.tab()
		way = append(way, eval[string](b, focus))
		require.NotEqual(t, "none", eval[string](b, `getComputedStyle(document.activeElement).outlineStyle`), "the focus on %s can be seen", way[len(way)-1])
	}
	require.Subset(t, way, []string{"order-1", "trade_no", "code", "reason", "Review the decision"})

	// Turn off the browser's validation, which would block the incomplete form. The server's error
	// messages must then get the focus.
	b.script(`document.querySelector("main form").noValidate = true`)
	b.submit(".decide button")
	require.Equal(t, "problems", eval[string](b, focus))
	require.Contains(t, b.text("#problems"), "Give a reason")
	b.quiet()
}
