//go:build slow

package migrations_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

// calls holds test cases by name. In each, "call" is an SQL statement that a server of the last release sends, and
// "before" is an optional setup statement that runs before the migration.
type calls map[string]struct{ before, call string }

func startCharge(orderID string) string {
	return fmt.Sprintf(`SELECT r.outcome, r.may_send FROM payments.start_charge('shop', '%[1]s', 'POST /v1/charges', sha256('x'), '%[1]s', 'ch_%[1]s',
		'alipay', 1000, 'CNY', '%[1]s', '%[1]s-', true, p_checkout => '1 day') AS r`, orderID)
}

func startRefund(orderID string) string {
	return fmt.Sprintf(`SELECT r.outcome FROM payments.start_refund('shop', 'rf_%[1]s', 'POST /v1/refunds', sha256('x'),
		'%[1]s', 'rf_%[1]s', 't', 100) AS r`, orderID)
}

func finishAttempt(key, orderID, attemptID, result string) string {
	return fmt.Sprintf(`SELECT r.outcome FROM payments.finish_attempt('shop', '%[1]s', coalesce((SELECT fence FROM guard.inspect('shop', '%[1]s')), 1),
		'%[2]s', '%[3]s', '{"result": "%[4]s", "trade_no": "t_%[3]s"}', '%[4]s', 201) AS r`, key, orderID, attemptID, result)
}

func payOrder(orderID string) string {
	return startCharge(orderID) + ";" + finishAttempt(orderID, orderID, "ch_"+orderID, "succeeded")
}

// A function call that was blocked by the migration continues with the function's old body. That body must still work
// with the new types and functions.
var underWay = calls{
	"a charge of a new order":  {call: startCharge("fresh")},
	"a charge of a paid order": {before: payOrder("paid"), call: strings.Replace(startCharge("paid"), "'paid'", "'another-key'", 1)},
	"a charge that succeeds":   {before: startCharge("ends"), call: finishAttempt("ends", "ends", "ch_ends", "succeeded")},
	"a charge that is pending": {before: startCharge("waits"), call: finishAttempt("waits", "waits", "ch_waits", "pending")},
	"a new refund":             {before: payOrder("back"), call: startRefund("back")},
	"a refund that succeeds":   {before: payOrder("done") + ";" + startRefund("done"), call: finishAttempt("rf_done", "done", "rf_done", "succeeded")},
	"the reconciler":           {before: startCharge("due"), call: `SELECT r.task FROM payments.claim_due_movement('shop', 'due', 'ch_due', p_lease => '1 min') AS r`},

	"a look at an order": {call: `SELECT to_json(o) FROM payments.get_order('shop', 'parted') AS o`},
	"a list of orders":   {call: `SELECT to_json(o) FROM payments.list_orders('shop', p_provider => 'wechat') AS o`},
	"a list of due work": {call: `SELECT * FROM payments.list_due('{wechat}')`},
	"a provider's report": {call: `SELECT to_json(r.movement) FROM payments.record_evidence(
		'shop', 'refunding', 'pending-1', '{"result": "declined", "code": "X", "final": true}') AS r`},
}

// knows is the state of an old server's connection when the migration starts:
//   - nothing: it has prepared no statements.
//   - prepared: it has prepared its statements, but run none.
//   - used: it has also run the call's setup statement, if there is one.
type knows int

const (
	nothing  knows = iota // it is new, and prepares its statements now
	prepared              // but never used
	used
)

// A call that a released server makes while the tables change must succeed or get a retryable error. Any other error
// would be a 500 for a client.
func TestCallsUnderWay(t *testing.T) {
	t.Parallel()
	for name, known := range map[string]knows{"new connections": nothing, "prepared ones": prepared, "used ones": used} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			callsUnderWay(t, known)
		})
	}
}

func callsUnderWay(t *testing.T, known knows) {
	t.Helper()
	db := pgtest.Empty(t)
	admin := db.Conn(t)
	require.NoError(t, upgrade.Releases[len(upgrade.Releases)-1].Restore(t.Context(), admin))
	// Restoring the dump counts as a loss of commits.
	pgtest.RunScript(t, admin, "SELECT payments.get_recovery(); SELECT payments.end_recovery()")
	_, err := admin.Exec(t.Context(), "SELECT pg_advisory_lock(42)")
	require.NoError(t, err)

	// A real server prepares all its statements in a fixed order, starting with the one that begins a charge.
	prepare := func(conn *pgx.Conn, call string) error {
		_, err := conn.Prepare(t.Context(), "first", underWay["a charge of a new order"].call)
		if err == nil {
			_, err = conn.Prepare(t.Context(), "call", call)
		}
		return err
	}
	conns, other := map[string]*pgx.Conn{}, db.AppConn(t)
	for name, c := range underWay {
		conns[name] = db.AppConn(t)
		if known != nothing {
			require.NoError(t, prepare(conns[name], c.call), name)
		}
		if c.before != "" {
			_, err := map[bool]*pgx.Conn{true: conns[name], false: other}[known == used].Exec(t.Context(), c.before)
			require.NoError(t, err, name)
		}
	}
	functions := upgrade.Copy(sql.Files)
	functions["payments/zzz.sql"] = &fstest.MapFile{Data: []byte("SET LOCAL lock_timeout = 0; SELECT pg_catalog.pg_advisory_xact_lock(42);")}
	migrator := db.Conn(t)
	migrated := make(chan error, 1)
	go func() { migrated <- migrations.ApplyFiles(t.Context(), migrator, migrations.Files, functions) }()
	waiting := func(what string) (n int) {
		require.NoError(t, admin.QueryRow(t.Context(), `
			SELECT count(*) FROM pg_stat_activity
			 WHERE datname = current_database() AND wait_event_type = 'Lock' AND wait_event LIKE $1`, what).Scan(&n))
		return n
	}
	for waiting("advisory") == 0 { // until the tables have changed
		require.Empty(t, migrated)
		time.Sleep(10 * time.Millisecond)
	}

	type answer struct {
		name string
		err  error
	}
	answers := make(chan answer, len(conns))
	for name, conn := range conns {
		go func() {
			var err error
			if known == nothing {
				err = prepare(conn, underWay[name].call)
			}
			if err == nil {
				_, err = conn.Exec(t.Context(), "call")
			}
			answers <- answer{name, err}
		}()
	}
	for waiting("%")+len(answers) <= len(conns) { // the migration waits, too
		time.Sleep(10 * time.Millisecond)
	}
	_, err = admin.Exec(t.Context(), "SELECT pg_advisory_unlock(42)")
	require.NoError(t, err)
	require.NoError(t, <-migrated)
	for range conns {
		got := <-answers
		if got.err != nil && !postgres.IsRetryable(got.err) {
			t.Errorf("%s, under way: %v", got.name, got.err)
		}
	}
	for name, conn := range conns {
		_, err := conn.Exec(t.Context(), "call")
		if err == nil {
			_, err = conn.Exec(t.Context(), "first")
		}
		if err != nil {
			t.Errorf("%s, again: %v", name, err)
		}
	}
}
