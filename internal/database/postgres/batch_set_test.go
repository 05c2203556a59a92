package postgres_test

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func newAttempt(key string) *guard.Attempt {
	hash := sha256.Sum256(nil)
	return &guard.Attempt{Request: guard.Request{Scope: "m", Key: key, Path: "POST /", Hash: hash[:]}, Recovers: true, Lease: time.Hour, TTL: time.Hour}
}

// startAttempts starts a batch with one call per attempt. The call is Store if the attempt has already claimed its
// key, and Open otherwise.
func (r *batchRig) startAttempts(attempts ...*guard.Attempt) (outcomes []chan string, wait func()) {
	calls := make([]func(), len(attempts))
	for i, attempt := range attempts {
		outcome := make(chan string, 1)
		outcomes = append(outcomes, outcome)
		calls[i] = func() {
			var result guard.Result
			var err error
			if attempt.Fence == 0 {
				result, err = attempt.Open(r.t.Context(), r.queue.For(attempt.Key))
			} else {
				result, err = attempt.Store(r.t.Context(), r.queue.For(attempt.Key), guard.Response{Status: 201, Body: []byte(attempt.Key)})
			}
			outcome <- fmt.Sprint(result.Outcome, postgres.SQLState(err), string(result.Response.Body))
		}
	}
	return outcomes, r.start(calls...)
}

func (r *batchRig) runAttempts(attempts ...*guard.Attempt) (got []string) {
	outcomes, wait := r.startAttempts(attempts...)
	wait()
	for _, outcome := range outcomes {
		got = append(got, <-outcome)
	}
	return got
}

func TestSetStatementsGiveEachCallItsOwnResult(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	b, a, invalid := newAttempt("b"), newAttempt("a"), newAttempt("")
	require.Equal(t, []string{"claimed", "claimed", "conflict", pgtest.InvalidKey}, r.runAttempts(b, a, newAttempt("b"), invalid))
	require.Equal(t, []string{"completed", "claimed", "completed", "completed"}, r.runAttempts(b, newAttempt("c"), a, a))
	require.Equal(t, []string{"replayb", "conflict", "replaya"}, r.runAttempts(newAttempt("b"), newAttempt("c"), newAttempt("a")))
	require.Equal(t, 1, r.count("SELECT count(DISTINCT xmin::text) FROM guard.idempotency_keys"), "the second batch was one transaction")
	stats := r.Stats()
	require.Equal(t, []int64{3, 9, 0}, []int64{stats.Batches, stats.BatchedCalls, stats.RolledBack})
}

func TestLockedKeyDelaysNoOtherMemberOfASet(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	locked, free := newAttempt("locked"), newAttempt("free")
	r.runAttempts(locked, free, newAttempt("running"), newAttempt("expired"))
	_, err := r.owner.Exec(t.Context(), `
		BEGIN;
		UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = 'expired';
		COMMIT;
		BEGIN;
		UPDATE guard.idempotency_keys SET has_effects = true WHERE key <> 'free'`)
	require.NoError(t, err)

	outcomes, wait := r.startAttempts(free, newAttempt("new"), newAttempt("running"), locked, newAttempt("expired"))
	require.Equal(t, []string{"completed", "claimed", "conflict"}, []string{<-outcomes[0], <-outcomes[1], <-outcomes[2]})
	require.Empty(t, outcomes[3], "it waits for the lock, alone")
	_, err = r.owner.Exec(t.Context(), "COMMIT")
	require.NoError(t, err)
	wait()
	require.Equal(t, "completed", <-outcomes[3])
	require.Contains(t, []string{"claimed", "55P03"}, <-outcomes[4])
	require.Zero(t, r.Stats().RolledBack)
}

func TestManyLockedKeysLeaveConnectionsForOthers(t *testing.T) {
	t.Parallel()
	for name, keyOf := range map[string]func(int) int{"one key": func(int) int { return 0 }, "many keys": func(i int) int { return i }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newBatchRig(t, pgtest.New(t))
			attempts := make([]*guard.Attempt, r.pool.Config().MaxConns+2)
			for i := range attempts {
				attempts[i] = newAttempt(fmt.Sprint("locked", i))
			}
			r.runAttempts(attempts...)
			_, err := r.owner.Exec(t.Context(), "BEGIN; SELECT 1 FROM guard.idempotency_keys FOR UPDATE")
			require.NoError(t, err)
			waiting := make([]*guard.Attempt, len(attempts))
			for i := range waiting {
				waiting[i] = attempts[keyOf(i)]
			}
			outcomes, wait := r.startAttempts(waiting...)
			require.Eventually(t, func() bool { return r.Stats().Batches == 2 && r.Stats().Queued >= len(attempts)/2 }, time.Minute, time.Millisecond)

			r.StallAtOnce()
			fresh, err := newAttempt("new").Open(t.Context(), r.queue.For("new"))
			require.NoError(t, err)
			require.Equal(t, guard.Claimed, fresh.Outcome)
			_, err = r.owner.Exec(t.Context(), "COMMIT")
			require.NoError(t, err)
			wait()
			require.Equal(t, "completed", <-outcomes[0])
		})
	}
}

// The batched claim (guard.open_requests) skips locked rows. But it cannot skip a key that another transaction has
// inserted and not yet committed, so the first batch with such a key times out. Later calls for that key must run
// outside batches.
func TestUncommittedKeyFailsOnlyOneBatch(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t))
	_, err := r.owner.Exec(t.Context(), "BEGIN; SELECT guard.claim('m', 'open', 'POST /', sha256(''))")
	require.NoError(t, err)
	require.Equal(t, []string{"claimed", "55P03"}, r.runAttempts(newAttempt("a"), newAttempt("open")))
	require.EqualValues(t, 1, r.Stats().RolledBack)

	// This Batcher normally runs one transaction at a time. Keep that transaction busy, so that an ordinary call would
	// queue for the next batch. The retry must run alone, without queueing.
	paused := make(pausedScan)
	go func() { _ = r.queue.QueryRow(t.Context(), "SELECT 1").Scan(paused) }()
	<-paused
	_, err = newAttempt("open").Open(t.Context(), r.queue.For("open"))
	<-paused
	require.Equal(t, "55P03", postgres.SQLState(err), err)
}

// This test is mainly for the race detector. A call's subject is the key or order that it locks. When a new call has
// the same subject as a running batch, the Batcher may read that batch's data. The batch's goroutine must not be
// modifying the data at that moment.
//
// To provoke such a race, many calls share a few subjects. The batch's statement also skips calls with an odd
// argument, so that they are queued again.
func TestCallsForFewSubjectsKeepTheirResults(t *testing.T) {
	t.Parallel()
	queue := postgres.NewBatcher(newBatchRig(t, pgtest.New(t)).pool, 0).Queue(postgres.Finishing, time.Minute)
	evenOnly := &postgres.SetStatement{Arguments: 1,
		SQL: "SELECT position, n FROM unnest($1::int[]) WITH ORDINALITY AS calls (n, position) WHERE n % 2 = 0"}
	const callers, callsEach, subjects = 48, 40, 7
	var calls errgroup.Group
	calls.SetLimit(callers)
	want, got := make([]int, callers*callsEach), make([]int, callers*callsEach)
	for n := range want {
		want[n] = n
		calls.Go(func() error {
			return queue.For(strconv.Itoa(n%subjects)).QueryRowInSet(t.Context(), evenOnly, "SELECT $1::int", n).Scan(&got[n])
		})
	}
	require.NoError(t, calls.Wait())
	require.Equal(t, want, got)
}
