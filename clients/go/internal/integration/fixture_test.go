package integration

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/payonce/payonce/clients/go/guard"
)

const (
	insertOrder = "INSERT INTO orders VALUES ($1)"
	unavailable = "503 database_unavailable"
	inProgress  = "409 key_in_progress"
)

// fixture is the state of one test. Its key is both the idempotency key and the ID of the order that the test inserts.
type fixture struct {
	t         *testing.T
	guard     *guard.Guard
	db, admin *sql.DB
	key       string
	// body, if set, is sent instead of the default request body. header holds the headers of the last response.
	body   string
	header http.Header
}

func newFixture(t *testing.T) *fixture {
	db, admin := must(sql.Open("pgx", appURL)), must(sql.Open("pgx", adminURL))
	t.Cleanup(func() { _, _ = db.Close(), admin.Close() })
	f := &fixture{t: t, db: db, admin: admin, key: rand.Text()}
	f.useGuard(must(guard.New(t.Context(), appURL)))
	return f
}

// useGuard gives the fixture a guard whose claims do not time out on a busy machine.
func (f *fixture) useGuard(g *guard.Guard) {
	g.SetClaimTimeout(time.Minute)
	f.t.Cleanup(g.Close)
	f.guard = g
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func alice(*http.Request) string { return "alice" }

func (f *fixture) wrap(handler http.HandlerFunc, options ...guard.Option) http.Handler {
	return guard.StoreResponses(f.guard.Middleware(alice, options...)(handler))
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Error(err)
	}
}

// insert writes the order in whichever transaction the route has.
func (f *fixture) insert(ctx context.Context) {
	f.t.Helper()
	var err error
	if claim := guard.FromContext(ctx); claim.SQL != nil {
		_, err = claim.SQL.ExecContext(ctx, insertOrder, f.key)
	} else {
		_, err = claim.Tx.Exec(ctx, insertOrder, f.key)
	}
	f.check(err)
}

// send sends one request and returns a summary of the response, such as "201", "201 replay" or "409
// key_in_progress".
func (f *fixture) send(handler http.Handler, key string) string {
	server := httptest.NewServer(handler)
	defer server.Close()
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodPost, server.URL, strings.NewReader(cmp.Or(f.body, "request_no="+f.key)))
	f.check(err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	server.Client().CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := server.Client().Do(request)
	if err != nil {
		return "disconnected"
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	f.check(err)
	f.header = response.Header
	var problem struct{ Code string }
	_ = json.Unmarshal(body, &problem)
	summary := strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", problem.Code))
	if response.Header.Get("Idempotency-Replayed") != "" {
		summary += " replay"
	}
	return summary
}

// sendWhile repeats a request for as long as it gets one of the given responses.
func (f *fixture) sendWhile(handler http.Handler, key string, retried ...string) string {
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got := f.send(handler, key)
		if !slices.Contains(retried, got) || time.Now().After(deadline) {
			return got
		}
	}
}

// expect sends the request once for each expected summary, such as "201 replay", and compares the responses. Then it
// checks the number of orders.
func (f *fixture) expect(handler http.Handler, orders int, summaries ...string) {
	f.t.Helper()
	for i, want := range summaries {
		if got := f.send(handler, f.key); got != want {
			f.t.Fatalf("response %d is %q, want %q", i+1, got, want)
		}
	}
	var got int
	f.check(f.db.QueryRowContext(f.t.Context(), "SELECT count(*) FROM orders WHERE order_id = $1", f.key).Scan(&got))
	if got != orders {
		f.t.Fatalf("%d orders, want %d", got, orders)
	}
}

func run(t *testing.T, name string, test func(*fixture)) {
	t.Run(name, func(t *testing.T) { test(newFixture(t)) })
}

// journal collects the log of a test.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (f *fixture) captureLog() *journal {
	captured, previous := &journal{}, log.Writer()
	log.SetOutput(captured)
	f.t.Cleanup(func() { log.SetOutput(previous) })
	return captured
}

func (j *journal) Write(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(line)
}

func (j *journal) count(text string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Count(j.text.String(), text)
}

func (f *fixture) expectLog(j *journal, count int, text string) {
	f.t.Helper()
	j.mu.Lock()
	defer j.mu.Unlock()
	if got := strings.Count(j.text.String(), text); got != count {
		f.t.Errorf("the log has %q %d times, want %d:\n%s", text, got, count, &j.text)
	}
}

func newName() string { return "test_" + strings.ToLower(rand.Text()) }
