package postgres_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// batchRig puts chosen calls into one batch.
type batchRig struct {
	*postgres.Batcher

	t     *testing.T
	owner *pgx.Conn
	pool  *pgxpool.Pool
	queue postgres.Queue
}

func newBatchRig(t *testing.T, db *pgtest.DB, configure ...func(*pgx.ConnConfig)) *batchRig {
	t.Helper()
	config, err := postgres.ParseServerConfig(db.URL)
	require.NoError(t, err)
	for _, change := range configure {
		change(config.ConnConfig)
	}
	pool, err := postgres.OpenConfig(t.Context(), config, guard.Statements()...)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	batcher := postgres.NewBatcher(pool, 0)
	batcher.UseOneLane()
	batcher.SetMemberTimeout(time.Minute)
	return &batchRig{Batcher: batcher, t: t, owner: db.Conn(t), pool: pool, queue: batcher.Queue(postgres.Finishing, time.Minute)}
}

// pausedScan is a scan target that blocks, so that the Batcher sees its call as still running. The test receives from
// the channel once to learn that the scan has begun, and a second time to let the scan finish.
type pausedScan chan struct{}

func (p pausedScan) Scan(any) error {
	p <- struct{}{}
	p <- struct{}{}
	return nil
}

// start makes the calls run as one batch. It first starts a call that blocks, so that the given calls queue behind it
// in order. Then it lets the blocking call finish.
func (r *batchRig) start(calls ...func()) (wait func()) {
	var running sync.WaitGroup
	paused := make(pausedScan)
	running.Go(func() {
		defer close(paused)
		_ = r.queue.QueryRow(r.t.Context(), "SELECT 1").Scan(paused)
	})
	<-paused
	defer func() { <-paused }()
	for i, call := range calls {
		running.Go(call)
		require.Eventually(r.t, func() bool { return r.Stats().Queued == i+1 }, time.Minute, time.Millisecond)
	}
	return running.Wait
}

type claimResult struct {
	outcome string
	err     error
}

// startClaims claims the keys in one batch. The results are ready when wait returns.
func (r *batchRig) startClaims(keys ...string) (results []claimResult, wait func()) {
	results = make([]claimResult, len(keys))
	calls := make([]func(), len(keys))
	for i, key := range keys {
		calls[i] = func() {
			results[i].err = r.queue.For(key).QueryRow(r.t.Context(),
				"SELECT outcome FROM guard.claim('m', $1::text, 'POST /', sha256(''))", key).Scan(&results[i].outcome)
		}
	}
	return results, r.start(calls...)
}

func (r *batchRig) claim(keys ...string) []claimResult {
	results, wait := r.startClaims(keys...)
	wait()
	return results
}

func (r *batchRig) count(sql string) (n int) {
	require.NoError(r.t, r.owner.QueryRow(r.t.Context(), sql).Scan(&n))
	return n
}

func (r *batchRig) requireLost(results []claimResult) {
	for _, result := range results {
		require.True(r.t, postgres.IsRetryable(result.err), result.err)
		require.False(r.t, postgres.IsUnsent(result.err))
		require.Empty(r.t, result.outcome, "no row without a confirmed commit")
	}
}

const (
	countKeys    = "SELECT count(*) FROM guard.idempotency_keys"
	countCommits = "SELECT count(DISTINCT xmin::text) FROM guard.idempotency_keys"
)

var claimed, conflict = claimResult{outcome: "claimed"}, claimResult{outcome: "conflict"}

func TestBatchClaimsADuplicateKeyOnce(t *testing.T) {
	t.Parallel()
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		r := newBatchRig(t, pgtest.New(t), func(c *pgx.ConnConfig) { c.DefaultQueryExecMode = mode })
		require.Equal(t, []claimResult{claimed, claimed, conflict, conflict}, r.claim("b", "a", "b", "a"), mode)
		require.Equal(t, 1, r.count(countCommits), mode)
		require.Equal(t, 1, r.count(countKeys+" WHERE key = 'a' AND fence = (SELECT min(fence) FROM guard.idempotency_keys)"), "locked in key order")
		var timeout string
		require.NoError(t, r.pool.QueryRow(t.Context(), "SHOW statement_timeout").Scan(&timeout))
		require.Equal(t, "0", timeout, "the batch's timeout ends with it")
	}
}

func TestBatchMemberFailsAlone(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	results := r.claim("a", "b\x00", "c")
	require.Equal(t, claimed, results[0], "its first run was rolled back")
	require.Equal(t, "22021", postgres.SQLState(results[1].err))
	require.Equal(t, claimed, results[2])
	require.Equal(t, 2, r.count(countKeys))
	require.EqualValues(t, 1, r.Stats().RolledBack)
}

func TestBatchKeepsScanErrorsApart(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.Empty(t), func(c *pgx.ConnConfig) { c.DefaultQueryExecMode = pgx.QueryExecModeExec })
	var none, wrong, right error
	var empty, null *string
	r.start(
		func() { none = r.queue.QueryRow(t.Context(), "SELECT 1 WHERE false").Scan(new(int)) },
		func() { wrong = r.queue.QueryRow(t.Context(), "SELECT 'text'").Scan(new(int)) },
		func() { right = r.queue.QueryRow(t.Context(), "SELECT '', NULL").Scan(&empty, &null) },
	)()
	require.ErrorIs(t, none, pgx.ErrNoRows)
	require.ErrorAs(t, wrong, new(pgx.ScanArgError))
	require.NoError(t, right)
	require.Equal(t, new(""), empty)
	require.Nil(t, null)
}

func TestBatchGivesWayToALockedOrder(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	db.WaitForLocks(t) // so only the batch's own timeout can end the wait
	r := newBatchRig(t, db)
	r.SetMemberTimeout(100 * time.Millisecond)
	r.count("SELECT count(payments.create_order('m', 'k', 'POST /', sha256(''), 'b', 1, 'CNY', NULL, 201, NULL, NULL))")
	tx, err := db.Conn(t).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), "SELECT FROM payments.orders FOR UPDATE")
	require.NoError(t, err)

	ended := make(chan string, 3)
	charge := func(order string) func() {
		return func() {
			var outcome string
			if err := r.queue.For(order).QueryRow(t.Context(), `SELECT outcome FROM payments.start_charge(
				'm', $1, 'POST /', sha256(''), $1, $1, 'alipay', 1, 'CNY', $1, '', false)`, order).Scan(&outcome); err != nil {
				outcome = err.Error()
			}
			ended <- order + " " + outcome
		}
	}
	defer r.start(charge("a"), charge("b"), charge("c"))()
	require.ElementsMatch(t, []string{"a claimed", "c claimed"}, []string{<-ended, <-ended})
	require.NoError(t, tx.Rollback(t.Context()))
	require.Equal(t, "b claimed", <-ended)
	require.EqualValues(t, 1, r.Stats().RolledBack)
}

// cutConn simulates a connection that breaks just after a commit. For the first batch that claims keys, it delivers
// the result rows but not the confirmation of the commit.
type cutConn struct {
	net.Conn

	used *atomic.Bool
	cut  bool
}

func (c *cutConn) SyscallConn() (syscall.RawConn, error) { return c.Conn.(syscall.Conn).SyscallConn() }

func (c *cutConn) Read(p []byte) (int, error) {
	if c.cut {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := c.Conn.Read(p)
	if bytes.Contains(p[:n], []byte("claimed")) && !c.used.Swap(true) {
		c.cut, n = true, len(bytes.TrimSuffix(p[:n], []byte("Z\x00\x00\x00\x05I")))
	}
	return n, err
}

func TestBatchOnACutConnectionIsLostForAll(t *testing.T) {
	t.Parallel()
	var used atomic.Bool
	r := newBatchRig(t, pgtest.New(t), func(c *pgx.ConnConfig) {
		dial := c.DialFunc
		c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return &cutConn{Conn: conn, used: &used}, err
		}
	})
	r.requireLost(r.claim("a", "b"))
	require.EqualValues(t, 1, r.Stats().Lost)
	require.Equal(t, []claimResult{conflict, conflict, claimed}, r.claim("a", "b", "c"), "it had committed")
}

func TestBatchingStopsWhenCitusAppears(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	require.Equal(t, []claimResult{claimed, claimed}, r.claim("a", "b"))
	_, err := r.owner.Exec(t.Context(), "SET allow_system_table_mods = on; CREATE TABLE pg_catalog.pg_dist_partition ()")
	require.NoError(t, err)
	require.Equal(t, []claimResult{claimed, claimed}, r.claim("c", "d"))
	require.Equal(t, 3, r.count(countCommits))
	require.Equal(t, 1, r.Stats().SizeLimit)
}

func TestLoneCallIsOneStatement(t *testing.T) {
	t.Parallel()
	config, sent := counted(t, pgtest.New(t).URL)
	pool, err := postgres.OpenConfig(t.Context(), config, guard.Statements()...)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	sent.reset()
	_, err = guard.Claim(t.Context(), postgres.NewBatcher(pool, 0).Queue(postgres.Starting, time.Minute), request("k"), time.Minute, time.Hour)
	require.NoError(t, err)
	require.Equal(t, 1, sent.roundTrips())
	require.Equal(t, 1, sent.of('E'))
}

func TestServerPoolSize(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]int{
		"postgres:///db": postgres.DefaultPoolSize(), "postgres:///db?pool_max_conns=4": 4, "dbname=db pool_max_conns=3": 3,
	} {
		config, err := postgres.ParseServerConfig(url)
		require.NoError(t, err)
		require.EqualValues(t, want, config.MaxConns, url)
	}
}

func TestBatchWithoutAConnectionIsRejectedAndNotLost(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	errs := make([]error, 2)
	calls := []func(){func() { errs[0] = r.queue.QueryRow(t.Context(), "SELECT 1").Scan(nil) }, func() { errs[1] = r.queue.QueryRow(t.Context(), "SELECT 2").Scan(nil) }}
	// Close the pool while the calls are queued, so that their batch gets no connection. Close runs in a goroutine,
	// because it blocks until the running call has returned its connection.
	closing := func() {
		go r.pool.Close()
		require.Eventually(t, func() bool { return r.pool.Ping(t.Context()) != nil }, time.Minute, time.Millisecond)
		_ = r.queue.QueryRow(t.Context(), "SELECT 3").Scan(nil)
	}
	r.start(append(calls, closing)...)()
	require.True(t, postgres.IsUnsent(errs[0]) && postgres.IsUnsent(errs[1]), errs)
	require.Equal(t, []int64{1, 0}, []int64{r.Stats().Refused, r.Stats().Lost})
}
