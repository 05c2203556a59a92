//go:build slow && nightly && unix

package conformance_test

import (
	"fmt"
	"net"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// heldOrdersSQL lets a test fail an order's commit, or pause its insert or its commit with an advisory lock.
const heldOrdersSQL = `
	CREATE TABLE public.orders (item text);
	CREATE TABLE public.failing (item text);
	CREATE FUNCTION public.disturb() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		PERFORM pg_advisory_xact_lock_shared(TG_ARGV[0]::int);
		IF TG_ARGV[0] = '2' AND NEW.item IN (TABLE public.failing) THEN
			RAISE 'this commit fails';
		END IF;
		RETURN NEW;
	END $$;
	CREATE TRIGGER at_insert BEFORE INSERT ON public.orders FOR EACH ROW EXECUTE FUNCTION public.disturb(1);
	CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON public.orders INITIALLY DEFERRED
		FOR EACH ROW EXECUTE FUNCTION public.disturb(2)`

const (
	heldAtInsert = 1
	heldAtCommit = 2
)

// heldOrders is a Node.js or Java application whose routes insert a request's item in a transaction of its middleware.
type heldOrders struct {
	*project
	server *target
	start  string
	conn   *pgx.Conn
}

func startHeldOrders(p *project, start string) *heldOrders {
	h := &heldOrders{project: p, start: start, conn: p.db.Conn(p.t)}
	h.exec(heldOrdersSQL)
	h.server = p.serve(start)
	return h
}

func (h *heldOrders) exec(sql string, args ...any) {
	_, err := h.conn.Exec(h.t.Context(), sql, args...)
	require.NoError(h.t, err)
}

func (h *heldOrders) count(rows string, args ...any) (n int) {
	require.NoError(h.t, h.conn.QueryRow(h.t.Context(), "SELECT count(*) FROM "+rows, args...).Scan(&n))
	return n
}

func newHeldOrder(path string) request {
	r := newRequest(path).with("X-User", "alice")
	return r.withBody(`{"item":"` + r.id + `"}`)
}

// requireRetry checks the response to a retry, and then counts the request's rows.
func (h *heldOrders) requireRetry(r request, summary string, rows int) {
	h.t.Helper()
	h.server.sendWhileHeld(h.t.Context(), r).expect(h.t, summary)
	require.Equal(h.t, rows, h.count("public.orders WHERE item = $1", r.id), r.path)
}

// failCommit returns a request whose commit has failed once.
func (h *heldOrders) failCommit(path string) request {
	r := newHeldOrder(path)
	h.exec("INSERT INTO public.failing VALUES ($1)", r.id)
	require.Equal(h.t, 500, h.server.send(h.t.Context(), r).status)
	h.exec("DELETE FROM public.failing")
	return r
}

// interrupt pauses a request at a lock, runs fault, and returns when the request's transaction has ended.
func (h *heldOrders) interrupt(path string, lock int, fault func(*net.TCPConn)) request {
	r := newHeldOrder(path)
	h.exec("SELECT pg_advisory_lock($1)", lock)
	conn := h.server.sendRaw(h.t, r, fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(r.body), r.body))
	await(h.t, "the request waits", func() bool {
		return h.count("pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'") > 0
	})
	fault(conn.(*net.TCPConn))
	h.exec("SELECT pg_advisory_unlock_all()")
	h.exec("SELECT pg_advisory_xact_lock($1)", lock)
	return r
}

func (h *heldOrders) kill(path string, lock int) request {
	r := h.interrupt(path, lock, func(*net.TCPConn) { h.server.Kill() })
	h.exec("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = $1", r.id)
	h.exec("DELETE FROM guard.renewals")
	h.server = h.serve(h.start)
	return r
}

// check runs each fault on a route. With the option transaction, each ends in one order. Without it, a failed commit
// or a crash leaves the key in doubt.
func (h *heldOrders) check(path string, hasTransaction bool) {
	r := newHeldOrder(path)
	h.requireRetry(r, "201", 1)
	for range 12 { // more than the pool has connections
		h.requireRetry(r, "201 replay", 1)
		h.server.expect(h.t, r.withBody("{}"), "422 key_reused")
	}
	await(h.t, "no transaction stays open", func() bool {
		return h.count("pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'") == 0
	})
	for _, lock := range []int{heldAtInsert, heldAtCommit} {
		h.requireRetry(h.interrupt(path, lock, func(conn *net.TCPConn) {
			require.NoError(h.t, conn.SetLinger(0))
			require.NoError(h.t, conn.Close())
		}), "201 replay", 1)
	}
	uncommitted, rows, committed := "409 outcome_unknown", 0, "409 outcome_unknown"
	if hasTransaction {
		uncommitted, rows, committed = "201", 1, "201 replay"
	}
	h.requireRetry(h.failCommit(path), uncommitted, rows)
	h.requireRetry(h.kill(path, heldAtInsert), uncommitted, rows)
	h.requireRetry(h.kill(path, heldAtCommit), committed, 1)
}
