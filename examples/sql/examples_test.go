//go:build slow

// Package sql_test runs the programs that docs/sql.md links to against the real drivers.
package sql_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// order has characters that JSON, SQL, a URL or a shell must escape.
const order = `A/1 'x' \ "$y" & ?`

var reconciler = []string{"psql", "-Xq", "-f", "psql/reconcile.sql"}

// shop is the database and the provider of one test. The provider does not de-duplicate.
type shop struct {
	t      *testing.T
	owner  *pgx.Conn
	ledger *ledgerpsp.Ledger
	env    []string
}

func newShop(t *testing.T) *shop {
	db := pgtest.New(t)
	s := &shop{t: t, owner: db.Conn(t), ledger: &ledgerpsp.Ledger{}}
	pgtest.RunScript(t, s.owner, "SET search_path = public")
	runFile(t, s.owner, "orders.sql")
	pgtest.RunScript(t, s.owner, `GRANT SELECT, INSERT ON orders, refunds TO payonce_app;
		SELECT guard.grant_access('payonce_app', 'reconciler')`)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.ledger.ForgetKeys(order)
		s.ledger.ServeHTTP(w, r)
	}))
	t.Cleanup(provider.Close)
	s.env = append(describeDatabase(t, db.AppURL), "PROVIDER="+provider.URL, "KEY=k", "ORDER="+order, "TIMEOUT=600")
	return s
}

func runFile(t *testing.T, conn *pgx.Conn, name string) {
	script, err := os.ReadFile(name)
	require.NoError(t, err)
	pgtest.RunScript(t, conn, string(script))
}

func (s *shop) prepare(program []string, env ...string) *exec.Cmd {
	command := exec.CommandContext(s.t.Context(), program[0], program[1:]...)
	command.Env = slices.Concat(os.Environ(), s.env, env)
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return command
}

// run returns what a program prints. A request and its retry must print the same line.
func (s *shop) run(program []string) string {
	s.t.Helper()
	output, err := s.prepare(program).CombinedOutput()
	require.NoError(s.t, err, "%s", output)
	lines := slices.Compact(strings.Split(strings.TrimSpace(string(output)), "\n"))
	require.Len(s.t, lines, 1)
	return lines[0]
}

// attempt is a program whose charge is in the ledger, and which waits for the provider's response.
type attempt struct {
	pid     int
	respond func()
	exited  chan error
}

// charge starts an attempt, and waits for its charge.
func (s *shop) charge(program []string, env ...string) *attempt {
	charged, responds := make(chan struct{}), make(chan struct{})
	s.ledger.Intercept(order, func(call ledgerpsp.Call) ledgerpsp.Reply {
		s.restoreProvider()
		reply := call.Apply()
		close(charged)
		<-responds
		return reply
	})
	command := s.prepare(program, env...)
	var output strings.Builder
	command.Stdout, command.Stderr = &output, &output
	require.NoError(s.t, command.Start())
	a := &attempt{command.Process.Pid, sync.OnceFunc(func() { close(responds) }), make(chan error, 1)}
	s.t.Cleanup(a.respond)
	go func() { a.exited <- command.Wait() }()
	select {
	case <-charged:
	case err := <-a.exited:
		require.Fail(s.t, "the program did not reach the provider", "%v: %s", err, &output)
	}
	return a
}

func (s *shop) restoreProvider() {
	s.ledger.Intercept(order, func(call ledgerpsp.Call) ledgerpsp.Reply { return call.Apply() })
}

func (s *shop) passTime(interval string) {
	pgtest.RunScript(s.t, s.owner, "UPDATE guard.idempotency_keys SET "+pgtest.Backdate(interval,
		"locked_at", "lease_until", "created_at", "completed_at", "expires_at", "deadline", "due_at"))
}

func (s *shop) countMoney() string {
	var orders, refunds int
	const count = "SELECT count(*), (SELECT count(*) FROM refunds) FROM orders WHERE order_id = $1"
	require.NoError(s.t, s.owner.QueryRow(s.t.Context(), count, order).Scan(&orders, &refunds))
	return fmt.Sprintf("charges %d, orders %d, refunds %d", len(s.ledger.ListCharges(order)), orders, refunds)
}

// reconcile follows an attempt that died after its charge.
func (s *shop) reconcile(program []string) {
	s.passTime("2 minutes")
	require.Regexp(s.t, "^409 .*outcome_unknown", s.run(program))
	require.Equal(s.t, "charges 1, orders 0, refunds 0", s.countMoney())
	require.Equal(s.t, "settled", s.run(reconciler))
}

var faults = map[string]func(*shop, []string){
	"duplicates": func(s *shop, program []string) {
		first := s.charge(program)
		require.Regexp(s.t, "^409 .*key_in_progress", s.run(program))
		first.respond()
		require.NoError(s.t, <-first.exited)
	},
	"timeout": func(s *shop, program []string) {
		require.Error(s.t, <-s.charge(program, "TIMEOUT=5").exited)
		s.reconcile(program)
	},
	"kill": func(s *shop, program []string) {
		first := s.charge(program)
		require.NoError(s.t, syscall.Kill(-first.pid, syscall.SIGKILL))
		require.Error(s.t, <-first.exited)
		s.reconcile(program)
	},
}

func TestExamples(t *testing.T) {
	t.Parallel()
	for language, build := range programs {
		program := build(t)
		for name, fault := range faults {
			t.Run(language+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := newShop(t)
				fault(s, program)
				require.Regexp(t, `^201 \{"id": ?"ch_1"`, s.run(program))
				s.passTime("25 hours")
				s.run(reconciler)
				require.Equal(t, "charges 1, orders 1, refunds 0", s.countMoney())
			})
		}
	}
}

func TestReconcilerRefundsAChargeAfterItsDecline(t *testing.T) {
	t.Parallel()
	s, program := newShop(t), programs["psql"](t)
	calls := make(chan ledgerpsp.Call, 2)
	s.ledger.Intercept(order, func(call ledgerpsp.Call) ledgerpsp.Reply {
		calls <- call
		return ledgerpsp.Reply{Status: http.StatusBadGateway}
	})
	require.Error(t, s.prepare(program).Run())
	s.passTime("2 minutes")
	require.Equal(t, "unknown", s.run(reconciler))
	s.restoreProvider()
	s.passTime("5 minutes")
	require.Equal(t, "too_early", s.run(reconciler))
	s.passTime("2 hours")
	require.Equal(t, "settled", s.run(reconciler))
	require.Regexp(t, "^402 ", s.run(program))

	(<-calls).Apply()
	s.passTime("1 day")
	require.Equal(t, "settled", s.run(reconciler))
	require.Empty(t, s.run(reconciler))
	require.Equal(t, "charges 1, orders 0, refunds 1", s.countMoney())
}
