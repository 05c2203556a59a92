package guard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// openUnder claims the key with open_request, passing a tenant's schema as p_schema. It returns the outcome, followed
// by the response body if there is one.
func (e *entrant) openUnder(schema any) string {
	e.t.Helper()
	return e.query(`SELECT concat_ws(' ', outcome, encode(body, 'escape'))
		FROM guard.open_request('s', $1, 'POST /', sha256($2), p_recovers => true, p_transactional => true,
		                        p_lease_seconds => $3, p_ttl_seconds => $4, p_schema => $5)`, e.key, []byte(e.body), e.lease, e.ttl, schema)
}

func (e *entrant) readFence() string {
	e.t.Helper()
	return e.query("SELECT fence::text FROM guard.inspect('s', $1)", e.key)
}

func (e *entrant) closeUnder(schema any, fence string) string {
	e.t.Helper()
	return e.query(`SELECT concat_ws(' ', outcome, encode(body, 'escape'))
		FROM guard.close_request('s', $1, $2, false, 'POST /', sha256($3), 201, '{}', 'done', p_transaction => 'open', p_schema => $4)`,
		e.key, fence, []byte(e.body), schema)
}

// In these cases, session a uses the schema 甲, and session b uses the schema b.
var tenantCases = map[string]func(t *testing.T, a, b *entrant){
	"a success": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "conflict", b.enter())
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "other_schema", b.enter())
		require.Equal(t, "other_schema", b.openUnder("b"))
		require.Equal(t, "replay 201", a.enter())
		require.Equal(t, "replay done", a.openUnder("甲"))
	},
	"a decline that is stored on another connection": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		a.exec("ROLLBACK")
		b.ticket = a.ticket
		require.Equal(t, "completed", b.finish(402, "by_status", "ended"))
		require.Equal(t, "other_schema", b.enter())
		require.Equal(t, "replay 402", a.enter())
	},
	"a handler that changes the search path": func(t *testing.T, a, _ *entrant) {
		require.Equal(t, "claimed", a.enter())
		a.exec("SET LOCAL search_path = b")
		require.Equal(t, "completed", a.succeed())
		require.Equal(t, "replay 201", a.enter())
	},
	"a search path without a schema": func(t *testing.T, a, b *entrant) {
		b.exec("SET search_path = missing")
		require.Equal(t, "claimed", b.enter())
		require.Equal(t, "completed", b.succeed())
		require.Equal(t, "other_schema", a.enter())
		require.Equal(t, "replay 201", b.enter())
	},
	"a key that another session has locked": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.enter())
		require.Equal(t, "completed", a.succeed())
		a.exec("BEGIN")
		require.Equal(t, "replay", a.query("SELECT outcome FROM guard.enter_request('s', $1, 'POST /', sha256('body'), NULL, 3600)", a.key))
		require.Equal(t, "other_schema", b.enter())
		require.Equal(t, "other_schema", b.openUnder("b"))
	},
	"a frozen attempt that another tenant overtook": func(t *testing.T, a, b *entrant) {
		overtake(t, a, b)
		require.Equal(t, "completed", b.succeed())
		a.exec("ROLLBACK")
		require.Equal(t, "other_schema", a.finish(201, "by_status", "ended"))
	},
	"a durable claim": func(t *testing.T, a, b *entrant) {
		a.lease = 0.01
		require.Equal(t, "claimed", a.openUnder("甲"))
		fence := a.readFence()
		time.Sleep(21 * time.Millisecond)
		require.Equal(t, "other_schema", b.openUnder("b"), "no takeover")
		require.Equal(t, "other_schema", b.enter())
		require.Equal(t, "completed", a.closeUnder("甲", fence), "the slow holder still has its key")
		require.Equal(t, "other_schema", b.enter())
		require.Equal(t, "replay 201", a.enter())
	},
	"an expired key is free for any tenant": func(t *testing.T, a, b *entrant) {
		a.lease, a.ttl = 0.01, 0.01
		require.Equal(t, "claimed", a.openUnder("甲"))
		fence := a.readFence()
		time.Sleep(21 * time.Millisecond)
		require.Equal(t, "claimed", b.openUnder("b"))
		require.Equal(t, "completed", b.closeUnder("b", b.readFence()))
		require.Equal(t, "other_schema", a.closeUnder("甲", fence))
		require.Equal(t, "replay 201", b.enter())
	},
	"a key of an earlier package replays as before": func(t *testing.T, a, b *entrant) {
		require.Equal(t, "claimed", a.openUnder(nil))
		require.Equal(t, "completed", a.closeUnder(nil, a.readFence()))
		require.Equal(t, "replay 201", b.enter())
	},
}

func TestNoResponseIsReplayedUnderAnotherSchema(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	run(t, db.Conn(t), `CREATE SCHEMA "甲"; CREATE SCHEMA b; GRANT USAGE ON SCHEMA "甲", b TO PUBLIC`)
	first, second := db.AppConn(t), db.AppConn(t)
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		for name, check := range tenantCases {
			t.Run(level+"/"+name, func(t *testing.T) {
				a := &entrant{t: t, conn: first, key: t.Name(), body: "body", lease: 3600, ttl: 86400}
				b := *a
				b.conn = second
				for schema, e := range map[string]*entrant{`"甲"`: a, "b": &b} {
					e.exec("ROLLBACK")
					e.exec("SET default_transaction_isolation = '" + level + "'; SET search_path = " + schema + ", public")
				}
				check(t, a, &b)
			})
		}
	}
}

func TestANewFingerprintKeepsTheDownstreamKey(t *testing.T) {
	t.Parallel()
	e := &entrant{t: t, conn: pgtest.New(t).AppConn(t)}
	first := e.query(`SELECT downstream_key FROM guard.open_request('s', 'k', 'POST /', sha256('raw'), p_lease_seconds => 0.001)`)
	time.Sleep(5 * time.Millisecond)
	require.Equal(t, first, e.query(`SELECT downstream_key FROM guard.enter_request('s', 'k', 'POST /', sha256('json'), sha256('raw'))`))
	require.Equal(t, first, e.query(`SELECT downstream_key FROM guard.open_request('s', 'k', 'POST /', sha256('json'), sha256('raw'), p_recovers => true)`))
}
