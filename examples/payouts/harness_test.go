//go:build slow

package payouts_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/childproc"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/testkit/nodeexample"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var seed = flag.Uint64("seed", 1, "decides the order of the faults and the moments of the kills")

func TestMain(m *testing.M) { pgtest.Main(m) }

const (
	patience = 2 * time.Minute
	tick     = 10 * time.Millisecond
)

type withdrawal struct {
	ID          string `json:"id"`
	Attempt     int    `json:"attempt"`
	Amount      int    `json:"amount"`
	Currency    string `json:"currency"`
	Destination string `json:"destination"`
	RequestedAt string `json:"requestedAt"`
}

// result is the outcome of one queued job, as enqueue.js prints it.
type result struct {
	ID, Transfer, Refused, Parked string
	Replayed                      bool
}

// output collects what programs print.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// start runs a program until the test ends, and returns a function that kills it with SIGKILL.
func start(t *testing.T, cmd *exec.Cmd) (kill func()) {
	t.Helper()
	exited := make(chan struct{})
	require.NoError(t, childproc.Start(cmd, syscall.SIGKILL, exited))
	kill = func() {
		_ = cmd.Process.Kill()
		<-exited
	}
	t.Cleanup(kill)
	return kill
}

// startRedis returns the URL of a new server.
func startRedis(t *testing.T) string {
	t.Helper()
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(address)
	var log output
	cmd := exec.CommandContext(t.Context(), "redis-server", "--port", port, "--bind", "127.0.0.1", "--dir", t.TempDir(), "--save", "")
	cmd.Stdout = &log
	start(t, cmd)
	require.Eventually(t, func() bool { return strings.Contains(log.String(), "Ready to accept") }, patience, tick, &log)
	return "redis://" + address
}

// system is the example with its queue, its database and its provider.
type system struct {
	t            *testing.T
	stripe       *fakeStripe
	db           *pgtest.DB
	node         []string
	env          []string
	script       string
	log, results output
	queue        io.Writer
	deliveries   map[string]int

	mu sync.Mutex
	// workers maps each running worker's Stripe API key to a function that kills that worker.
	workers        map[string]func()
	size           int
	started, kills int
}

// startSystem starts everything except the workers. The workers run the given script, and are started by waitFor.
func startSystem(t *testing.T, script string, workers int) *system {
	t.Helper()
	s := &system{t: t, db: pgtest.New(t), node: nodeexample.Prepare(t), script: script, size: workers, deliveries: map[string]int{}, workers: map[string]func(){}}
	s.stripe = &fakeStripe{kill: s.kill, random: rand.New(rand.NewPCG(*seed, 0)), groups: map[string]*history{}, keys: map[string]*storedKey{}}
	s.exec("SELECT guard.grant_access('payonce_test_app', 'reconciler')")
	provider := httptest.NewServer(s.stripe)
	t.Cleanup(provider.Close)
	s.env = append(os.Environ(), "DATABASE_URL="+s.db.AppURL, "REDIS_URL="+startRedis(t), "STRIPE_URL="+provider.URL, "LEASE_SECONDS=1")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("seed %d; the workers printed:\n%s", *seed, &s.log)
		}
	})
	enqueue := s.buildCommand("enqueue.js")
	enqueue.Stdout = &s.results
	var err error
	s.queue, err = enqueue.StdinPipe()
	require.NoError(t, err)
	start(t, enqueue)
	return s
}

func (s *system) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.db.Conn(s.t).Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

func (s *system) buildCommand(arguments ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), s.node[0], slices.Concat(s.node[1:], arguments)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = slices.Clone(s.env), &s.log, &s.log
	return cmd
}

// replaceWorkers starts workers until s.size of them are running.
func (s *system) replaceWorkers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.workers) < s.size {
		s.started++
		apiKey := fmt.Sprintf("sk_test_%d", s.started)
		cmd := s.buildCommand(s.script)
		cmd.Env = append(cmd.Env, "STRIPE_SECRET_KEY="+apiKey)
		s.workers[apiKey] = start(s.t, cmd)
	}
}

// kill ends a worker with SIGKILL, unless it has gone already.
func (s *system) kill(apiKey string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kill := s.workers[apiKey]; kill != nil {
		kill()
		delete(s.workers, apiKey)
		s.kills++
	}
}

// listWorkers returns the API keys of the running workers.
func (s *system) listWorkers() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var keys []string
	for key := range s.workers {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// passTime simulates an outage that lasts at least a day. It kills all workers, makes Stripe forget its idempotency
// keys, and ages the guard's keys.
func (s *system) passTime(outage time.Duration) {
	for _, apiKey := range s.listWorkers() {
		s.kill(apiKey)
	}
	s.stripe.passTime(outage)
	s.exec(`UPDATE guard.idempotency_keys
		SET locked_at = locked_at - d, lease_until = lease_until - d, created_at = created_at - d, due_at = due_at - d,
			completed_at = completed_at - d, expires_at = expires_at - d, deadline = deadline - d
		FROM make_interval(secs => $1) AS d`, outage.Seconds())
}

// waitFor keeps the workers running until a condition holds.
func (s *system) waitFor(what string, holds func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(tick) {
		require.True(s.t, time.Now().Before(deadline), "waiting for %s", what)
		s.replaceWorkers()
	}
}

// request creates a withdrawal, and plans the given fault for it.
func (s *system) request(id string, f fault) withdrawal {
	s.stripe.plan(id, f)
	return withdrawal{ID: id, Attempt: 1, Amount: 500, Currency: "usd", Destination: "acct_1", RequestedAt: time.Now().Format(time.RFC3339)}
}

func (s *system) deliver(withdrawals ...withdrawal) {
	s.t.Helper()
	for _, w := range withdrawals {
		require.NoError(s.t, json.NewEncoder(s.queue).Encode(w))
		s.deliveries[w.ID]++
	}
}

// waitForDoubt waits until the job of each withdrawal has ended, or is waiting for the reconciler.
func (s *system) waitForDoubt(withdrawals ...withdrawal) {
	s.t.Helper()
	for _, w := range withdrawals {
		s.waitFor("the doubt about "+w.ID, func() bool {
			return strings.Contains(s.log.String(), w.ID+" is retried after InDoubtError") || len(s.readResults()[w.ID]) > 0
		})
	}
}

// readResults returns the results of the jobs that have ended, by withdrawal ID. A withdrawal may be queued many times.
func (s *system) readResults() map[string][]result {
	found := map[string][]result{}
	for line := range strings.Lines(s.results.String()) {
		if strings.HasSuffix(line, "\n") {
			var r result
			require.NoError(s.t, json.Unmarshal([]byte(line), &r))
			found[r.ID] = append(found[r.ID], r)
		}
	}
	return found
}

// waitForResults waits until each withdrawal has as many results as the number of times that it was queued.
func (s *system) waitForResults(withdrawals ...withdrawal) map[string][]result {
	s.t.Helper()
	var found map[string][]result
	s.waitFor("the jobs to end", func() bool {
		found = s.readResults()
		return !slices.ContainsFunc(withdrawals, func(w withdrawal) bool { return len(found[w.ID]) < s.deliveries[w.ID] })
	})
	return found
}

// pay puts a withdrawal on the queue, and waits for its result.
func (s *system) pay(w withdrawal) result {
	s.t.Helper()
	s.deliver(w)
	return s.waitForResults(w)[w.ID][s.deliveries[w.ID]-1]
}

// mutate writes a copy of worker.js in which the old text is replaced, and returns the copy's path.
func mutate(t *testing.T, old, replacement string) string {
	t.Helper()
	source, err := os.ReadFile("worker.js")
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(source), old))
	script := filepath.Join(t.TempDir(), "worker.js")
	require.NoError(t, os.WriteFile(script, []byte(strings.Replace(string(source), old, replacement, 1)), 0o600))
	return script
}
