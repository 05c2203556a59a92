//go:build slow

package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/localpg/childproc"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/pspsim"
)

const (
	timeoutSeconds = 6
	paymentCode    = `{"auth_code":"290000000000000001"}` // needs no password
	price          = 1990
)

// shop is a running `make shop`. Its webhooks pass through a relay that can intercept them.
type shop struct {
	url, simulator, relay string
	dir, logFile          string
	keys                  *pspsim.Keys
	db                    *pgxpool.Pool
	intercepts            atomic.Bool
	intercepted           chan webhook
}

type webhook struct {
	header http.Header
	body   string
}

type response struct {
	status int // 0 if there was no response
	header http.Header
	body   string
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func waitFor(t *testing.T, what string, isDone func() bool) {
	t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !isDone(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}

func startShop(t *testing.T) *shop {
	address, err := freeport.Address(t.Context())
	check(t, err)
	target := &url.URL{Scheme: "http", Host: address}
	s := &shop{url: target.String(), logFile: filepath.Join(t.TempDir(), "log"), intercepted: make(chan webhook, 100)}
	proxy := httputil.NewSingleHostReverseProxy(target)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.intercepts.Load() {
			proxy.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		s.intercepted <- webhook{r.Header, string(body)}
		_, _ = io.WriteString(w, "success")
	}))
	t.Cleanup(relay.Close)
	s.relay = relay.URL

	log, err := os.Create(s.logFile)
	check(t, err)
	cmd := exec.Command("make", "-C", "../../..", "shop") //nolint:noctx // the cleanup stops it in order
	cmd.Env = append(os.Environ(), "SHOP_PORT="+target.Port(), "SHOP_SIMULATOR_PORT=0", "SHOP_PUBLIC_URL="+relay.URL,
		fmt.Sprint("SHOP_TIMEOUT=", timeoutSeconds), "SHOP_LEASE=3", "SHOP_RECONCILE_EVERY=24h")
	cmd.Stdout, cmd.Stderr = log, log
	exited := make(chan struct{})
	check(t, childproc.Start(cmd, syscall.SIGTERM, exited))
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-exited
		_ = log.Close()
		if _, err := os.Stat(s.dir); err == nil {
			t.Errorf("%s was left behind", s.dir)
		}
		if t.Failed() {
			output, _ := os.ReadFile(s.logFile)
			t.Logf("make shop:\n%s", output)
		}
	})
	waitFor(t, "the shop", func() bool {
		select {
		case <-exited:
			t.Fatal("make shop has ended")
		default:
		}
		return s.findInLog(`(Uvicorn running)`) != ""
	})
	s.simulator, s.dir = s.findInLog(`Simulator: (\S+)/ledger`), s.findInLog(`Data: +(.+)`)
	s.keys, err = pspsim.LoadOrCreateKeys(filepath.Join(s.dir, "keys"))
	check(t, err)
	databaseURL, err := localpg.Running(t.Context(), s.dir)
	check(t, err)
	s.db, err = pgxpool.New(t.Context(), databaseURL)
	check(t, err)
	t.Cleanup(s.db.Close)
	return s
}

// findInLog returns the first capture group of the pattern's last match in the log.
func (s *shop) findInLog(pattern string) string {
	output, _ := os.ReadFile(s.logFile)
	matches := regexp.MustCompile(pattern).FindAllSubmatch(output, -1)
	if matches == nil {
		return ""
	}
	return string(matches[len(matches)-1][1])
}

// interceptWebhooks keeps webhooks from reaching the shop until the test ends or calls the returned function.
func (s *shop) interceptWebhooks(t *testing.T) func() {
	s.intercepts.Store(true)
	stop := func() { s.intercepts.Store(false) }
	t.Cleanup(stop)
	return stop
}

// takeWebhook waits for an intercepted webhook whose body contains the text.
func (s *shop) takeWebhook(t *testing.T, text string) (found webhook) {
	t.Helper()
	waitFor(t, "a webhook", func() bool {
		select {
		case found = <-s.intercepted:
			return strings.Contains(found.body, text)
		default:
			return false
		}
	})
	return found
}

var client = &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

func send(t *testing.T, method, address string, header http.Header, body string) response {
	request, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		return response{body: err.Error()}
	}
	request.Header = header.Clone()
	received, err := client.Do(request)
	if err != nil {
		return response{body: err.Error()}
	}
	defer func() { _ = received.Body.Close() }()
	content, _ := io.ReadAll(received.Body)
	return response{received.StatusCode, received.Header, string(content)}
}

func (r response) expect(t *testing.T, status int) response {
	t.Helper()
	expect(t, "status of "+r.body, r.status, status)
	return r
}

func decode[T any](t *testing.T, r response) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.body), &value); err != nil {
		t.Fatalf("%v: %d %s", err, r.status, r.body)
	}
	return value
}

func (s *shop) postAs(t *testing.T, token, path, key, body string) response {
	header := http.Header{"Authorization": {"Bearer " + token}, "Idempotency-Key": {key}, "Content-Type": {"application/json"}}
	return send(t, http.MethodPost, s.url+path, header, body)
}

func (s *shop) createOrder(t *testing.T, provider string) string {
	t.Helper()
	created := s.postAs(t, "ada", "/orders", rand.Text(), `{"sku":"tea","provider":"`+provider+`"}`).expect(t, 201)
	return decode[struct{ ID string }](t, created).ID
}

// pay sends an Alipay payment for the order, with the order's ID as the idempotency key.
func (s *shop) pay(t *testing.T, order string) response {
	return s.postAs(t, "ada", "/orders/"+order+"/alipay", order, paymentCode)
}

// retry repeats a request for as long as the shop is down or another attempt holds the key.
func retry(t *testing.T, request func() response) (last response) {
	t.Helper()
	waitFor(t, "a final response", func() bool {
		last = request()
		return last.status != 0 && last.status != 409
	})
	return last
}

func sendInParallel(times int, request func() response) []response {
	responses := make([]response, times)
	var sent sync.WaitGroup
	for i := range responses {
		sent.Go(func() { responses[i] = request() })
	}
	sent.Wait()
	return responses
}

func (s *shop) control(t *testing.T, path, format string, args ...any) response {
	t.Helper()
	r := send(t, http.MethodPost, s.simulator+path, http.Header{}, fmt.Sprintf(format, args...))
	expect(t, path+" succeeded: "+r.body, r.status/100, 2)
	return r
}

func (s *shop) failCharge(t *testing.T, fault string) {
	s.control(t, "/faults", `{"provider":"alipay","op":"charge","fault":%q}`, fault)
}

// notify makes the simulator send the same webhook several times in parallel, and expects the same response to each.
func (s *shop) notify(t *testing.T, provider, order, event string, times, status int, body string) {
	t.Helper()
	type acknowledgement struct {
		Status int
		Body   string
	}
	r := s.control(t, "/notify", `{"provider":%q,"out_trade_no":%q,"event":%q,"times":%d,"parallel":true}`, provider, order, event, times)
	all := decode[struct{ Acknowledgements []acknowledgement }](t, r).Acknowledgements
	expect(t, "acknowledgements", len(all), times)
	for _, got := range all {
		expect(t, "acknowledgement", got, acknowledgement{status, body})
	}
}

func (s *shop) countCalls(t *testing.T, operation string) int {
	return decode[map[string]int](t, send(t, http.MethodGet, s.simulator+"/requests", http.Header{}, ""))[operation]
}

func (s *shop) listCharges(t *testing.T, order string) []pspsim.Entry {
	return decode[[]pspsim.Entry](t, send(t, http.MethodGet, s.simulator+"/ledger?out_trade_no="+order, http.Header{}, ""))
}

func (s *shop) count(t *testing.T, query string, args ...any) (n int) {
	t.Helper()
	check(t, s.db.QueryRow(t.Context(), query, args...).Scan(&n))
	return n
}

// expectOrder checks the simulator's ledger, and whether the shop has marked the order as paid and queued its mail.
func (s *shop) expectOrder(t *testing.T, order string, charges, fulfillments int) {
	t.Helper()
	entries := s.listCharges(t, order)
	expect(t, "charges", len(entries), charges)
	expect(t, "paid orders", s.count(t, "SELECT count(*) FROM orders WHERE id = $1 AND paid", order), fulfillments)
	expect(t, "mails", s.count(t, "SELECT count(*) FROM mails WHERE order_id = $1", order), fulfillments)
	if fulfillments > 0 {
		expect(t, "amount", entries[0].Amount, price)
	}
}

// runProviders runs Python code with providers.py configured for a gateway, and returns what it prints.
func (s *shop) runProviders(t *testing.T, gateway, code string) string {
	t.Helper()
	return s.runPython(t, gateway, "-c", "from providers import *\n"+code)
}

func (s *shop) runPython(t *testing.T, gateway string, args ...string) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "./install-needs.sh").Output()
	check(t, err)
	libraries := strings.TrimSpace(string(output))
	cmd := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(libraries), "bin/python"), args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr, cmd.Env = "..", &stderr, append(buildEnvironment(s.keys, gateway, s.relay),
		"PYTHONPATH=../../clients/python:"+libraries, "DATABASE_URL="+s.db.Config().ConnString())
	if output, err = cmd.Output(); err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	return strings.TrimSpace(string(output))
}
