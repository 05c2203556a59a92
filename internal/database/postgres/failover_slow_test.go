//go:build slow

package postgres_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// host is one way to a test's database.
type host struct {
	*relay.Relay
	connections atomic.Int64
}

// startHost relays to the database. It calls hold before it forwards anything that a client sends.
func startHost(t *testing.T, db *pgtest.DB, hold func()) *host {
	t.Helper()
	at, err := url.Parse(db.URL)
	require.NoError(t, err)
	h := new(host)
	h.Relay, err = relay.Intercept(t.Context(), func() (relay.Copier, relay.Copier) {
		h.connections.Add(1)
		return relay.Inspect(func() error { hold(); return nil }), io.Copy
	}, at.Host)
	require.NoError(t, err)
	t.Cleanup(h.Close)
	return h
}

// nameHosts returns the URL of docs/failover.md.
func nameHosts(t *testing.T, db *pgtest.DB, addresses ...string) string {
	t.Helper()
	at, err := url.Parse(db.URL)
	require.NoError(t, err)
	at.Host, at.RawQuery = strings.Join(addresses, ","), "target_session_attrs=read-write"
	return at.String()
}

// soon ends long before the two minutes for which pgx waits for a silent host.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func openServerPool(t *testing.T, url string, tune func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	config, err := postgres.ParseServerConfig(url)
	require.NoError(t, err)
	config.MaxConns = 4
	tune(config)
	pool, err := postgres.OpenForServer(soon(t), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func fill(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	for range pool.Stat().MaxConns() {
		conn, err := pool.Acquire(soon(t))
		require.NoError(t, err)
		defer conn.Release()
	}
}

func write(t *testing.T, pool *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	return postgres.NewBounded(pool, time.Second).QueryRow(ctx,
		`WITH d AS (DELETE FROM guard.idempotency_keys RETURNING 1) SELECT count(*) FROM d`).Scan(nil)
}

func awaitWrites(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	require.Eventually(t, func() bool { return write(t, pool) == nil }, 90*time.Second, 20*time.Millisecond)
}

func TestOnlyTheFirstConnectionWaitsForASilentHost(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	a, b := startHost(t, db, func() {}), startHost(t, db, func() {})
	a.SwitchOff()
	url := nameHosts(t, db, a.Address(), b.Address())
	conn, err := postgres.Connect(soon(t), url)
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))

	tried := a.connections.Load()
	require.Positive(t, tried)
	pool := openServerPool(t, url, func(*pgxpool.Config) {})
	pool.Reset() // as when the connections expire
	fill(t, pool)
	require.Equal(t, tried, a.connections.Load())
}

// PgBouncer keeps announcing the read-only status that its first server connection had.
func TestAStaleAnnouncementIsIgnored(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	owner, silent := db.Conn(t), startHost(t, db, func() {})
	silent.SwitchOff()
	pooler, err := pgx.ParseConfig(db.URL)
	require.NoError(t, err)
	alter := "ALTER DATABASE " + pooler.Database
	pgtest.RunScript(t, owner, alter+" SET default_transaction_read_only = on")
	pgtest.PgBouncer(t, pooler, "")
	pgtest.RunScript(t, owner, alter+` RESET ALL; SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
		WHERE datname = current_database() AND pid <> pg_backend_pid()`)
	host, port, _ := strings.Cut(silent.Address(), ":")
	url := fmt.Sprintf("host=%s,%s port=%s,%d dbname=%s user=%s default_query_exec_mode=exec",
		host, pooler.Host, port, pooler.Port, pooler.Database, pooler.User)
	conn, err := postgres.Connect(soon(t), url)
	require.NoError(t, err)
	require.Equal(t, "on", conn.PgConn().ParameterStatus("default_transaction_read_only"))
	require.NoError(t, conn.Close(t.Context()))

	tried := silent.connections.Load()
	pool := openServerPool(t, url, func(*pgxpool.Config) {})
	fill(t, pool)
	for range 25 {
		awaitWrites(t, pool)
	}
	require.EqualValues(t, 4, pool.Stat().NewConnsCount(), "the pool keeps its connections")
	require.Equal(t, tried, silent.connections.Load(), "the host that takes writes is remembered")
}

// A host becomes read-only again behind a PgBouncer that has announced so all along, and only probes come.
func TestAnUnreadyPoolBehindAPoolerLooksForAnotherHost(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner, other := db.Conn(t), startHost(t, db, func() {})
	pooler, err := pgx.ParseConfig(db.URL)
	require.NoError(t, err)
	setReadOnly := func(value string) {
		pgtest.RunScript(t, owner, "ALTER DATABASE "+pooler.Database+" SET default_transaction_read_only = "+value)
		pgtest.RunScript(t, owner, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
			WHERE datname = current_database() AND pid <> pg_backend_pid()`)
	}
	setReadOnly("on")
	pgtest.PgBouncer(t, pooler, "")
	setReadOnly("off")
	host, port, _ := strings.Cut(other.Address(), ":")
	pool := openServerPool(t, fmt.Sprintf("host=%s,%s port=%d,%s dbname=%s user=%s default_query_exec_mode=exec",
		pooler.Host, host, pooler.Port, port, pooler.Database, pooler.User), func(*pgxpool.Config) {})
	require.NoError(t, guard.Ready(soon(t), pool))

	setReadOnly("on")
	tried := other.connections.Load()
	require.Eventually(t, func() bool {
		return guard.Ready(t.Context(), pool) != nil && other.connections.Load() > tried
	}, 30*time.Second, 20*time.Millisecond)
}

func TestAFullPoolGetsPastAHostThatWasSwitchedOff(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	a, b := startHost(t, db, func() {}), startHost(t, db, func() {})
	pool := openServerPool(t, nameHosts(t, db, a.Address(), b.Address()), func(*pgxpool.Config) {})
	fill(t, pool)
	a.SwitchOff()
	b.SwitchOff() // so the first attempt at each host waits in vain
	for tried := b.connections.Load(); b.connections.Load() == tried; {
		require.Error(t, write(t, pool))
	}
	b.SwitchOn()
	awaitWrites(t, pool)
}

func TestAPoolFollowsAHostNameThatMoves(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	a, b := startHost(t, db, func() {}), startHost(t, db, func() {})
	var address atomic.Value
	address.Store(a.Address())
	pool := openServerPool(t, nameHosts(t, db, "db.invalid"), func(config *pgxpool.Config) {
		config.MaxConns = 2
		config.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) {
			return []string{address.Load().(string)}, nil
		}
	})
	require.LessOrEqual(t, a.connections.Load(), int64(2), "an only address needs no search, only a try with TLS")
	a.SwitchOff()
	pool.Reset()
	for pool.Stat().ConstructingConns() < 2 {
		require.Error(t, write(t, pool))
	}
	address.Store(b.Address())
	awaitWrites(t, pool)
}

// The first host needs longer than its head start to respond, as a serverless database does while it wakes.
func TestASlowHostIsAwaited(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	var slow *host
	silent := startHost(t, db, func() {})
	silent.SwitchOff()
	slow = startHost(t, db, func() {
		for silent.connections.Load() < 2 && t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
	})
	pool := openServerPool(t, nameHosts(t, db, slow.Address(), freeport.Closed(), silent.Address()),
		func(*pgxpool.Config) {})
	awaitWrites(t, pool)
}

func TestASearchEndsWithoutWaitingInVain(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	a, b := startHost(t, db, func() {}), startHost(t, db, func() {})
	a.SwitchOff()
	closed := freeport.Closed()
	for says, url := range map[string]string{
		"connection refused": nameHosts(t, db, closed, closed),
		"timeout":            nameHosts(t, db, a.Address(), closed) + "&connect_timeout=1",
		"3D000":              nameHosts(t, db, a.Address(), b.Address()) + "&dbname=missing",
	} {
		ctx := soon(t)
		_, err := postgres.Connect(ctx, url)
		require.ErrorContains(t, err, says)
		require.NoError(t, ctx.Err())
	}
}

// A planned switch leaves the old sessions read-only. New ones take writes once the name leads to the new primary.
func TestAPoolLeavesAReadOnlyHostOnlyForOneThatTakesWrites(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*testing.T, *pgxpool.Pool){
		"a write fails":    func(t *testing.T, pool *pgxpool.Pool) { require.ErrorContains(t, write(t, pool), "25006") },
		"only probes come": func(t *testing.T, pool *pgxpool.Pool) { require.NoError(t, pool.Ping(t.Context())) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.New(t)
			owner, only := db.Conn(t), startHost(t, db, func() {})
			setReadOnly := func(value string) {
				_, err := owner.Exec(t.Context(),
					"ALTER DATABASE "+owner.Config().Database+" SET default_transaction_read_only = "+value)
				require.NoError(t, err)
			}
			pool := openServerPool(t, nameHosts(t, db, only.Address()), func(*pgxpool.Config) {})
			fill(t, pool)
			setReadOnly("on")
			for _, conn := range pool.AcquireAllIdle(t.Context()) {
				_, err := conn.Exec(t.Context(), "SET default_transaction_read_only = on")
				require.NoError(t, err)
				conn.Release()
			}
			for tried := only.connections.Load(); only.connections.Load() < tried+3; time.Sleep(20 * time.Millisecond) {
				use(t, pool)
			}
			require.NoError(t, pool.QueryRow(t.Context(), "SELECT count(*) FROM guard.idempotency_keys").Scan(nil))
			require.EqualValues(t, 4, pool.Stat().TotalConns())

			setReadOnly("off")
			require.Eventually(t, func() bool {
				var isReadOnly string
				err := pool.QueryRow(t.Context(), "SHOW transaction_read_only").Scan(&isReadOnly)
				return err == nil && isReadOnly == "off"
			}, time.Minute, 20*time.Millisecond)
			awaitWrites(t, pool)
		})
	}
}

func TestACallWhoseResponseIsLostCountsAsSent(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	at, err := url.Parse(db.URL)
	require.NoError(t, err)
	var cuts atomic.Bool
	link, err := relay.Intercept(t.Context(), func() (relay.Copier, relay.Copier) {
		return io.Copy, relay.Inspect(func() error {
			if cuts.Load() {
				return net.ErrClosed
			}
			return nil
		})
	}, at.Host)
	require.NoError(t, err)
	t.Cleanup(link.Close)
	for _, mode := range []string{"simple_protocol", "exec", "cache_statement"} {
		cuts.Store(false)
		const sql = "SELECT $1::int"
		pool, err := postgres.Open(t.Context(), nameHosts(t, db, link.Address())+"&default_query_exec_mode="+mode, sql)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		cuts.Store(true)
		err = postgres.NewBounded(pool, time.Minute).QueryRow(t.Context(), sql, 1).Scan(nil)
		require.Error(t, err, mode)
		require.False(t, postgres.IsUnsent(err), "%s: %v", mode, err)
	}
}
