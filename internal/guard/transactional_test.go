package guard_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// entrant is a database session of an application that calls enter_request. It usually uses the test's name as its
// idempotency key.
type entrant struct {
	t                 *testing.T
	conn              *pgx.Conn
	key, body, ticket string
	lease, ttl        float64
}

func (e *entrant) query(sql string, args ...any) string {
	e.t.Helper()
	var result string
	assert.NoError(e.t, e.conn.QueryRow(e.t.Context(), sql, args...).Scan(&result))
	return result
}

func (e *entrant) exec(sql string) {
	e.t.Helper()
	_, err := e.conn.Exec(e.t.Context(), sql)
	assert.NoError(e.t, err)
}

// enter begins a transaction and calls enter_request. It leaves the transaction open only if the key was claimed.
func (e *entrant) enter() (outcome string) {
	e.t.Helper()
	e.exec("BEGIN")
	outcome, e.ticket, _ = strings.Cut(e.query(`
		SELECT concat_ws(' ', outcome, nullif(status, 0), CASE WHEN recovered THEN 'recovered' END) || '/' || ticket
		  FROM guard.enter_request('s', $1, 'POST /', sha256($2), NULL, $3, $4)`, e.key, []byte(e.body), e.lease, e.ttl), "/")
	if e.ticket == "" {
		e.exec("ROLLBACK")
	} else {
		e.exec("SAVEPOINT handler")
	}
	return outcome
}

func (e *entrant) tryStore(status int, result, transaction string) (outcome string, err error) {
	err = e.conn.QueryRow(e.t.Context(), `
		SELECT outcome FROM guard.store_request('s', $1, $2, 'POST /', sha256($3), $4, '{}', 'done', $5, $6, false, NULL, $7, $8)`,
		e.key, e.ticket, []byte(e.body), status, result, transaction, e.lease, e.ttl).Scan(&outcome)
	return outcome, err
}

// finish stores a result and commits.
func (e *entrant) finish(status int, result, transaction string) string {
	e.t.Helper()
	outcome, err := e.tryStore(status, result, transaction)
	assert.NoError(e.t, err)
	e.exec("COMMIT")
	return outcome
}

func (e *entrant) succeed() string {
	e.t.Helper()
	return e.finish(201, "by_status", "committing")
}

// call runs record_claim.
func (e *entrant) call(function string, flag bool) bool {
	e.t.Helper()
	return e.query("SELECT ok::text FROM guard."+function+"('s', $1, $2, 'POST /', sha256($3), $4, p_lease_seconds => $5)",
		e.key, e.ticket, []byte(e.body), flag, e.lease) == "true"
}

func (e *entrant) openDurably() string {
	e.t.Helper()
	return e.query("SELECT outcome FROM guard.open_request('s', $1, 'POST /', sha256($2), p_transactional => true, p_lease_seconds => $3)",
		e.key, []byte(e.body), e.lease)
}

// overtake claims one key in two sessions: first in a, and then, after a's lease has expired, in b. Both transactions
// stay open.
func overtake(t *testing.T, a, b *entrant) {
	t.Helper()
	a.lease, b.lease = 0.01, 0.01
	require.Equal(t, "claimed", a.enter())
	time.Sleep(21 * time.Millisecond)
	require.Equal(t, "claimed", b.enter(), "two leases have passed")
}

var transactionalCases = map[string]func(t *testing.T, a, b *entrant){
	"duplicates are refused and then replayed": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "conflict", b.enter())
		require.Equal(t, "conflict", b.openDurably())
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "replay 201", b.enter())
		require.Equal(t, "replay", b.openDurably())
		require.Equal(t, "completed", a.finish(201, "by_status", "ended"), "a commit that seemed lost")
	},
	"attempts meet whatever their leases": func(t *testing.T, a, b *entrant) {
		a.lease, b.lease = 60, 120
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "conflict", b.enter())
		require.Equal(t, "conflict", b.openDurably())
		b.body = "other"
		require.Equal(t, "mismatch", b.enter())
		require.Equal(t, "mismatch", b.openDurably())
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "0", a.query("SELECT count(*)::text FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"))
	},
	"a row that is being committed keeps out another lease": func(t *testing.T, a, b *entrant) {
		a.lease, b.lease = 60, 120
		a.exec("BEGIN")
		require.Equal(t, "claimed", a.openDurably())
		require.Equal(t, "conflict", b.enter())
	},
	"a retry that took over keeps the key when the frozen holder leaves": func(t *testing.T, a, b *entrant) {
		a.lease = 0.01
		require.Equal(t, "claimed", a.enter())
		time.Sleep(21 * time.Millisecond)
		require.Equal(t, "claimed", b.enter(), "the holder's own lease decides")
		a.exec("ROLLBACK")
		require.Equal(t, "conflict", a.enter())
		require.Equal(t, "conflict", a.openDurably())
	},
	"a row takes over from a frozen holder": func(t *testing.T, a, b *entrant) {
		a.lease = 0.01
		require.Equal(t, "claimed", a.enter())
		time.Sleep(21 * time.Millisecond)
		require.Equal(t, "claimed", b.openDurably())
		_, err := a.tryStore(201, "by_status", "committing")
		require.Error(t, err)
		require.Regexp(t, pgtest.NotStored+"|40001", err.Error())
	},
	"another body is a mismatch": func(t *testing.T, a, b *entrant) {
		b.body = "other"
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "mismatch", b.enter())
		require.Equal(t, "mismatch", b.openDurably())
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "mismatch", b.enter())
	},
	"a stored row outranks the lock": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "completed", a.succeed())
		a.exec("BEGIN")
		const withPrevious = "SELECT outcome FROM guard.enter_request('s', $1, 'POST /', sha256('new'), sha256('body'), 3600)"
		require.Equal(t, "replay", a.query(withPrevious, a.key))
		require.Equal(t, "replay", b.query(withPrevious, b.key))
		require.Equal(t, "replay 201", b.enter())
		b.body = "new"
		require.Equal(t, "mismatch", b.enter())
	},
	"a failed commit leaves no trace": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		a.exec("ROLLBACK")
		require.Equal(t, "failed", a.finish(201, "by_status", "ended"))
		require.Equal(t, "claimed", b.enter())
	},
	"each result is stored under the lock": func(t *testing.T, a, b *entrant) {
		for _, c := range []struct {
			status                              int
			result, transaction, outcome, retry string
		}{
			{402, "by_status", "ended", "completed", "replay 402"},
			{500, "by_status", "ended", "released", "claimed"},
			{429, "by_status", "ended", "released", "claimed"},
			{429, "by_status", "none", "abandoned", "in_doubt recovered"},
			{429, "no_effect", "none", "released", "claimed"},
			{500, "by_status", "none", "abandoned", "in_doubt recovered"},
			{200, "unknown", "ended", "abandoned", "in_doubt recovered"},
			{303, "by_status", "committing", "completed", "replay 303"},
		} {
			a.key, b.key = a.key+"+", b.key+"+"
			require.Equal(t, "claimed", a.enter())
			_, err := a.conn.Exec(t.Context(), "SELECT 1 / 0")
			require.Error(t, err)
			a.exec("ROLLBACK TO handler")
			require.Equal(t, "conflict", b.enter())
			require.Equal(t, c.outcome, a.finish(c.status, c.result, c.transaction), c)
			require.Equal(t, c.retry, b.enter(), c)
			b.exec("ROLLBACK")
		}
	},
	"an early commit and an error leave doubt": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		require.True(t, a.call("record_claim", true))
		a.exec("COMMIT")
		require.Equal(t, "conflict", b.enter())
		require.Equal(t, "abandoned", a.finish(500, "by_status", "ended"))
		require.Equal(t, "in_doubt recovered", b.enter())
	},
	"an early commit fences the other attempt": func(t *testing.T, a, b *entrant) {
		overtake(t, a, b)
		require.True(t, b.call("record_claim", true))
		b.exec("COMMIT")
		time.Sleep(11 * time.Millisecond)
		a.exec("ROLLBACK")
		require.False(t, a.call("record_claim", true))
		require.Equal(t, "conflict", a.finish(201, "by_status", "open"))
		require.Equal(t, "completed", b.succeed())
	},
	"a frozen holder commits nothing after a retry, even past the TTL": func(t *testing.T, a, b *entrant) {
		a.ttl, b.ttl = 0.01, 0.01
		overtake(t, a, b)
		require.Equal(t, "completed", b.succeed())
		time.Sleep(11 * time.Millisecond)
		_, err := a.tryStore(201, "by_status", "committing")
		require.Error(t, err)
		require.Regexp(t, pgtest.NotStored+"|40001", err.Error())
		a.exec("ROLLBACK")
		require.Equal(t, "replay", a.finish(201, "by_status", "ended"))
		b.body = "other"
		require.Equal(t, "claimed", b.enter(), "the expired key is new")
		require.Equal(t, "completed", b.succeed())
	},
	"a late failure yields to a running retry": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		a.exec("ROLLBACK")
		require.Equal(t, "claimed", b.enter())
		require.Equal(t, "conflict", a.finish(402, "by_status", "ended"))
		require.Equal(t, "conflict", a.finish(402, "by_status", "none"))
		require.Equal(t, "completed", b.succeed())
	},
	"a durable claim is respected until it ends": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.openDurably())
		require.Equal(t, "conflict", b.enter())
		fence := a.query("SELECT fence::text FROM guard.inspect('s', $1)", a.key)
		require.Equal(t, "true", a.query("SELECT guard.abandon('s', $1, $2)::text", a.key, fence))
		require.Equal(t, "claimed recovered", b.enter())
		require.Equal(t, "completed", b.succeed())
		require.Equal(t, "false", a.query("SELECT ok::text FROM guard.record_commit('s', $1, $2)", a.key, fence))
	},
	"an old snapshot does not run the handler again": func(t *testing.T, a, b *entrant) {
		b.exec("BEGIN; SELECT 1")
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "completed", a.succeed())
		require.Contains(t, []string{"replay 201", "conflict"}, b.enter())
	},
	"unrelated keys do not collide": func(t *testing.T, a, b *entrant) {
		b.key += "+"
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "claimed", b.enter())
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "completed", b.succeed())
	},
	"equal requests never mismatch while holders roll back": func(t *testing.T, a, b *entrant) {
		var running sync.WaitGroup
		for _, e := range []*entrant{a, b} {
			running.Go(func() {
				for range 100 {
					assert.Contains(t, []string{"claimed", "conflict"}, e.enter())
					e.exec("ROLLBACK")
				}
			})
		}
		running.Wait()
	},
}

func TestClaimInTheApplicationsTransaction(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	first, second := db.AppConn(t), db.AppConn(t)
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		for name, check := range transactionalCases {
			t.Run(level+"/"+name, func(t *testing.T) {
				start := func(conn *pgx.Conn) *entrant {
					run(t, conn, "ROLLBACK")
					run(t, conn, fmt.Sprintf("SET default_transaction_isolation = '%s'", level))
					return &entrant{t: t, conn: conn, key: t.Name(), body: "body", lease: 3600, ttl: 86400}
				}
				check(t, start(first), start(second))
			})
		}
	}
}

func TestEnterRequestChecksItsArguments(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).AppConn(t)
	for call, code := range map[string]string{
		"enter_request('', 'k', 'POST /', sha256(''))":                                 pgtest.InvalidScope,
		"enter_request('s', repeat('k', 256), 'POST /', sha256(''))":                   pgtest.InvalidKey,
		"enter_request('s', 'k', 'POST /', 'short')":                                   pgtest.InvalidRequestHash,
		"enter_request('s', 'k', 'POST /', sha256(''), NULL, 0)":                       pgtest.InvalidLease,
		"store_request('s', 'k', '', 'POST /', sha256(''), 201, '{}', '')":             pgtest.InvalidToken,
		"store_request('s', '', repeat('0', 32), 'POST /', sha256(''), 201, '{}', '')": pgtest.InvalidKey,
	} {
		_, err := conn.Exec(t.Context(), "SELECT * FROM guard."+call)
		requireSQLState(t, err, code, "")
	}
	for _, target := range []string{"POST /", strings.Repeat("long", 600)} {
		const from = "SELECT downstream_key FROM guard.%s('s', left($1, 4), $1, sha256(''))"
		require.Equal(t, rows(t, conn, fmt.Sprintf(from, "enter_request"), target), rows(t, conn, fmt.Sprintf(from, "open_request"), target))
	}
}

// In a read-only transaction, a new key must fail, because the handler's result could not be stored. A replay still
// works, because it needs no write.
func TestReadOnlyTransactionClaimsNothing(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).AppConn(t)
	done := &entrant{t: t, conn: conn, key: "done", lease: 60, ttl: 3600}
	require.Equal(t, "claimed", done.enter())
	require.Equal(t, "completed", done.succeed())
	run(t, conn, "SET default_transaction_read_only = on")
	for _, function := range []string{"enter_request", "open_request"} {
		call := "SELECT outcome FROM guard." + function + "('s', $1, 'POST /', sha256(''))"
		_, err := conn.Exec(t.Context(), call, "new")
		require.Equal(t, "25006", postgres.SQLState(err), function)
		require.Equal(t, []string{"replay"}, rows(t, conn, call, done.key), function)
	}
}

func TestLockOutlastsAClockThatIsSetBack(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	holder := db.Conn(t)
	run(t, holder, "BEGIN")
	rows(t, holder, "SELECT guard.lock_key('s', 'k', 'POST /', sha256(''), 60, now() + interval '1 hour', 'take')::text")
	duplicate := &entrant{t: t, conn: db.AppConn(t), key: "k", lease: 60, ttl: 3600}
	require.Equal(t, "conflict", duplicate.enter())
	require.Equal(t, "conflict", duplicate.openDurably())
}
