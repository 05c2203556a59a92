//go:build slow && unix

package conformance_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listJavaTargets() []*target {
	pooled := []string{"POOLED=1"}
	spring := []scenario{
		{"transactions", true, checkSpringTransactions},
		{"error page", true, checkSpringErrorPage},
		{"interceptor", true, checkSpringInterceptor},
		{"exception handler's write", true, checkSpringAudit},
		{"durable claim", true, checkSpringDurableClaim},
		{"transactional test", true, checkSpringRollbackTest},
	}
	replaced := []string{"error after the response"} // by checkServletLateError
	rotation := scenario{"rotated password", true, checkSpringPassword}
	return []*target{
		{
			name: "java", runtime: "java", short: true, environments: true, pooled: true, env: pooled,
			trips: promisedTrips, without: replaced, own: []scenario{
				{"options", true, checkServletOptions},
				{"own rollback", true, checkServletRollback},
				{"earlier write", true, checkServletEarlierWrite},
				{"full pool", true, checkServletFullPool},
				{"exception after the response", true, checkServletLateError},
			},
		},
		{name: "java-dbcp", runtime: "java", env: []string{"DBCP=1"}, without: replaced},
		{
			name: "spring-boot4-jpa", runtime: "java/boot4-jpa", short: true, environments: true, tutorial: true, trips: promisedTrips,
			own: append(slices.Clip(spring), rotation, scenario{"flush", true, checkSpringFlush}),
		},
		{
			name: "spring-boot3-mybatis", runtime: "java/boot3-mybatis", environments: true, tutorial: true, pooled: true, env: pooled, own: spring,
			trips: &tripBudget{newKey: 2, replay: 1, transaction: 3}, // Under REPEATABLE READ, blocking the handler's COMMIT takes its own round trip.
		},
		{
			name: "spring-boot3.4-jdbc", runtime: "java/boot3.4-jdbc", environments: true, tutorial: true, trips: promisedTrips,
			own: append(slices.Clip(spring), rotation,
				scenario{"servlet filter", true, checkFilterInSpring},
				scenario{"wrong routes", true, checkSpringStartup}),
		},
	}
}

func TestJavaLateCommits(t *testing.T) {
	t.Parallel()
	runLateCommits(t, &target{name: "spring", runtime: "java/late"})
}

// The guard cannot tell a servlet's late exception from the failed commit of a filter that follows the guard.
func checkServletLateError(t *testing.T, s *target) {
	s.expect(t, newRequest("/charges", `"then":"fail"`, `"padding":5000`), "500", "409 outcome_unknown")
}

func checkServletRollback(t *testing.T, s *target) {
	r := newRequest("/orders", `"calls":"rollback"`)
	finish := s.sendPaused(t.Context(), t, r)
	s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	finish().expect(t, "500 internal_error")
	s.psp.respondWith(r.id, 402)
	s.expect(t, r, "402", "402 replay")
	require.Zero(t, s.countOrders(t, r.id))

	r = newRequest("/orders", `"calls":"commit"`)
	s.expect(t, r, "500")
	require.Zero(t, s.countOrders(t, r.id)+s.countKeys(t, r.id))

	r = newRequest("/orders", `"calls":"rollback commit"`)
	s.psp.respondWith(r.id, 500)
	s.expect(t, r, "500", "409 outcome_unknown")
	require.Equal(t, 1, s.countOrders(t, r.id))
}

// The route's DataSource writes a row before the guard gets the connection. That row must commit or roll back together
// with the handler's writes.
func checkServletEarlierWrite(t *testing.T, s *target) {
	r := newRequest("/orders/earlier-write")
	s.psp.respondWith(r.id, 402)
	s.expect(t, r, "402", "402 replay")
	require.Zero(t, s.countOrders(t, "earlier"))
	s.expect(t, newRequest(r.path), "201", "201 replay")
	require.Equal(t, 1, s.countOrders(t, "earlier"))
}

func checkServletOptions(t *testing.T, s *target) {
	for _, c := range []struct {
		code, retry     string
		rows, unguarded int
	}{
		{"SUCCESS", "200 replay", 1, 2},
		{"FAILURE", "200 replay", 0, 0},
		{"NO_EFFECT", "200", 0, 0},
		{"UNKNOWN", "409 outcome_unknown", 0, 0},
		{"makes the classifier throw", "409 outcome_unknown", 0, 0},
	} {
		code := `"code":"` + c.code + `"`
		r := newRequest("/enveloped", code, `"request_no":"`+c.code+`"`).with("Idempotency-Key")
		s.expect(t, r, "200", c.retry)
		require.Equal(t, c.rows, s.countOrders(t, r.id), c.code)
		r = newRequest("/enveloped", code)
		s.expect(t, r, "200", "200")
		require.Equal(t, c.unguarded, s.countOrders(t, r.id), c.code)
	}
	s.expect(t, newRequest("/enveloped", `"request_no":"`+strings.Repeat("k", 256)+`"`), "400 idempotency_key_invalid")

	r := newRequest("/unlimited")
	require.Equal(t, r.body, s.expect(t, r, "200").body)
	require.Equal(t, r.body, s.expect(t, r, "200 replay").body)
}

func checkServletFullPool(t *testing.T, s *target) {
	s = s.start(t, defaultClaimTimeout)
	finish, r := s.sendPaused(t.Context(), t, newRequest("/one-connection")), newRequest("/one-connection")
	await(t, "the pool is reported as full", func() bool {
		return s.sendOnce(t.Context(), r).expect(t, "503 server_busy", "503 database_unavailable", "409 key_in_progress").problem.Code == "server_busy"
	})
	finish().expect(t, "201")
	s.expect(t, r, "201")

	// The guard's pool has one connection. With the table locked, each claim blocks on that connection until it times
	// out. Most of these 30 requests therefore find the pool full.
	defer s.lock(t, "LOCK guard.idempotency_keys")()
	await(t, "the guard's own pool is reported as full", func() bool {
		results, busy := make(chan response, 30), false
		for range cap(results) {
			go func() { results <- s.sendOnce(t.Context(), newRequest("/one-claim")) }()
		}
		for range cap(results) {
			busy = (<-results).expect(t, "503 server_busy", "503 database_unavailable").problem.Code == "server_busy" || busy
		}
		return busy
	})
}

func checkSpringTransactions(t *testing.T, s *target) {
	const doubt = "409 outcome_unknown"
	for _, c := range []struct {
		path, then      string
		responses       []string
		runs, purchases int
	}{
		{"plain", "unused", []string{"500", doubt}, 1, 0},
		{"plain", "requires_new", []string{"201", "201 replay"}, 1, 1},
		{"plain", "requires_new_throw", []string{"500", doubt}, 1, 1},
		{"plain", "rollback_only", []string{"500 internal_error", "500 internal_error"}, 2, 0},
		{"plain", "raw_commit", []string{"500"}, 1, 0},
		{"plain", "unflushed", []string{"201", "201 replay"}, 1, 1},
		{"plain", "after_commit", []string{"201", "201 replay"}, 1, 1},
		{"plain", "event_then_decline", []string{"402", "402 replay"}, 1, 0},
		{"plain", "sql_error_then_decline", []string{"402", "402 replay"}, 1, 0},
		{"plain", "hidden_rollback", []string{"500 internal_error", "500 internal_error"}, 2, 0},
		{"plain", "denied", []string{"403", "403 replay"}, 1, 0},
		{"enveloped", "throw", []string{"200", "200"}, 2, 0}, // An exception counts as a failure even if it is rendered as a 200.
	} {
		t.Run(c.then, func(t *testing.T) {
			p := s.newPurchase(t, "/cases/"+c.path, c.then)
			s.expect(t, p.request, c.responses...)
			require.Equal(t, c.purchases, s.countPurchases(t, p))
			require.Len(t, s.psp.charges(p.id), c.runs)
			require.Equal(t, c.then == "after_commit", s.count(t, "deliveries WHERE event_id = $1", p.id) == 1)
		})
	}
	require.Contains(t, readFile(t, s.log.Name()), "never used the guard's transaction")
}

// JPA defers writes until it flushes. If such a write fails, the error must still reach the application's exception
// handler.
func checkSpringFlush(t *testing.T, s *target) {
	p := s.newPurchase(t, "/cases/plain", "unflushed")
	s.exec(t, "ALTER TABLE users ADD CONSTRAINT unspent CHECK (balance = 1000) NOT VALID")
	got := s.send(t.Context(), p.request)
	s.exec(t, "ALTER TABLE users DROP CONSTRAINT unspent")
	require.JSONEq(t, `{"error":"internal"}`, got.expect(t, "500").body)
	s.expect(t, p.request, "201")
	require.Equal(t, 1, s.countPurchases(t, p))
}

func checkSpringErrorPage(t *testing.T, s *target) {
	p := s.newPurchase(t, "/cases/plain", "error_page")
	for _, summary := range []string{"410", "410 replay"} {
		got := s.expect(t, p.request, summary)
		require.Contains(t, got.body, `"message":"sold out"`)
		require.Empty(t, got.header.Get("Payonce-Error-Page"))
	}
	require.Zero(t, s.countPurchases(t, p))

	p = s.newPurchase(t, "/purchases", "")
	s.expect(t, p.withBody("{"), "500")
	s.expect(t, p.withBody(strings.Repeat(" ", 1<<20+1)), "413 body_too_large")
	s.expect(t, p.request, "201") // A request that is rejected before the method does not use up its key.
}

func checkSpringInterceptor(t *testing.T, s *target) {
	p := s.newPurchase(t, "/purchases", "")
	s.expect(t, p.request, "201")
	s.exec(t, "UPDATE users SET balance = -1 WHERE id = $1", p.user)
	s.expect(t, p.request, "403")
}

// An exception handler runs outside the request's transaction, so the exception handler's write commits.
func checkSpringAudit(t *testing.T, s *target) {
	p := s.newPurchase(t, "/purchases", "decline")
	s.expect(t, p.with("Audit", p.id), "402", "402 replay")
	require.Zero(t, s.countPurchases(t, p))
	require.Equal(t, 1, s.count(t, "deliveries WHERE event_id = $1", p.id))
}

func checkSpringDurableClaim(t *testing.T, s *target) {
	p := s.newPurchase(t, "/purchases/durable", "")
	finish := s.sendPaused(t.Context(), t, p.request)
	require.Equal(t, 1, s.countKeys(t, p.id))
	s.expectPurchased(t, p, finish().expect(t, "201"))
	p = s.newPurchase(t, p.path, "decline")
	s.expect(t, p.request, "402", "402 replay")
	require.Zero(t, s.countPurchases(t, p))
}

func checkSpringRollbackTest(t *testing.T, s *target) {
	require.JSONEq(t, `["201 990", "201 replay 990", "402 990", "402 replay 990", "503 990", "500 990", "201 980"]`,
		s.expect(t, newRequest("/rollback-test"), "200").body)
	for _, rows := range []string{"users WHERE id = -1", "purchases WHERE user_id = -1", "guard.idempotency_keys WHERE scope = '-1'"} {
		require.Zero(t, s.count(t, rows), rows)
	}
}

func checkSpringPassword(t *testing.T, s *target) {
	database, err := url.Parse(s.db.AppURL)
	require.NoError(t, err)
	rotate := func(password string) {
		s.exec(t, "ALTER ROLE "+database.User.Username()+" PASSWORD '"+password+"'")
		s.exec(t, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", database.User.Username())
		s.expect(t, newRequest("/password").with("Content-Type", "text/plain").withBody(password), "200")
		s.expect(t, newRequest("/capture"), "204")
		time.Sleep(time.Second) // HikariCP hands out a dead connection unchecked if it was used in the last 500 ms.
	}
	s.expect(t, newRequest("/capture"), "204")
	original, _ := database.User.Password()
	defer rotate(original)
	rotate("rotated")
	_, err = pgx.Connect(t.Context(), s.db.AppURL)
	require.ErrorContains(t, err, "28P01")
}

// A @Transactional service does not join the servlet filter's transaction, so its writes commit separately. If the
// handler then fails, the key must stay in doubt, or a retry would repeat those writes.
func checkFilterInSpring(t *testing.T, s *target) {
	p := s.newPurchase(t, "/filtered", "")
	s.expect(t, p.request, "500", "409 outcome_unknown")
	require.Equal(t, 1, s.countPurchases(t, p))

	p = s.newPurchase(t, "/filtered", "")
	s.exec(t, "UPDATE users SET active = false WHERE id = $1", p.user)
	s.expect(t, p.request, "403", "403 replay")
}

func checkSpringStartup(t *testing.T, s *target) {
	command := slices.Concat([]string{"env"}, s.env, s.command[:len(s.command)-1], []string{"wrong.WrongRoutes"})
	output, err := clientapps.Run(t.Context(), t.TempDir(), command...)
	require.NoError(t, err)
	for controller, reason := range map[string]string{
		"Valid": "started", "Safe": "only to POST", "Final": "final", "Asynchronous": "Callable is written too late", "View": "a view cannot be stored",
		"OwnTransaction": "its @Transactional", "LateAuthorization": "skip @PostAuthorize", "MisspelledKey": "#numbr is not a parameter",
		"NoHandler": "not a request mapping", "ControllerIsolation": "sets isolation", "ReadOnlyController": "sets readOnly", "WritingMethod": "started",
	} {
		require.Regexp(t, "(?m)^"+controller+"\t.*"+reason, output)
	}
}
