package guardmodel

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// TestSameKeyFailsAtMostOne checks that above READ COMMITTED, the loser of a race for one key gets SQLSTATE 40001, and
// that its retry gets a normal result.
func TestSameKeyFailsAtMostOne(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	for _, level := range []pgx.TxIsoLevel{pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			t.Parallel()
			d := newDesk(t, target)
			first, _ := d.begin(pgx.TxOptions{IsoLevel: level})
			second, pid := d.begin(pgx.TxOptions{IsoLevel: level})
			fence := d.claim(first).Fence
			results := d.waiting(second, pid)
			d.complete(first, fence, created("first"))
			require.NoError(t, first.Commit(t.Context()))
			require.Equal(t, serializationFailure, postgres.SQLState((<-results).err))
			require.NoError(t, second.Rollback(t.Context()))

			retry, _ := d.begin(pgx.TxOptions{IsoLevel: level})
			require.Equal(t, created("first"), d.claim(retry).Response)
			require.NoError(t, retry.Commit(t.Context()))
		})
	}
}

// TestOldSnapshot checks a transaction whose snapshot is older than a committed claim. It must get an error, and never
// a result that says that the key does not exist.
func TestOldSnapshot(t *testing.T) {
	t.Parallel()
	target := newTarget(t)
	for _, level := range []pgx.TxIsoLevel{pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			t.Parallel()
			d := newDesk(t, target)
			for name, call := range map[string]func(db guard.DB, holder guard.Holder) error{
				"complete": func(db guard.DB, holder guard.Holder) error {
					_, err := guard.Complete(d.Context(), db, holder, created("late"))
					return err
				},
				"release": func(db guard.DB, holder guard.Holder) error {
					_, err := guard.Release(d.Context(), db, holder)
					return err
				},
				"extend": func(db guard.DB, holder guard.Holder) error {
					_, err := guard.Extend(d.Context(), db, holder, time.Hour)
					return err
				},
				"abandon": func(db guard.DB, holder guard.Holder) error {
					_, err := guard.Abandon(d.Context(), db, holder)
					return err
				},
			} {
				d.request.Key = name
				old, _ := d.begin(pgx.TxOptions{IsoLevel: level})
				fence := d.claim(d.app).Fence
				require.Equal(t, serializationFailure, postgres.SQLState(call(old, d.holder(fence))), name)
				require.NoError(t, old.Rollback(t.Context()))
				require.Equal(t, guard.Conflict, d.claim(d.app).Outcome, name)
			}
		})
	}
}

// TestSerializableReads documents a serialization failure that the guard cannot avoid under SERIALIZABLE.
//
// A replay, conflict, mismatch or takeover reads the key through the index, and PostgreSQL records that as a read of
// the whole index page. This alone causes no failure. A failure needs three transactions that use the same index page:
//   - reader reads the page.
//   - middle reads the page and also writes to it, through a takeover or a claim of another key.
//   - writer writes to the page.
//
// One of the three must then retry.
func TestSerializableReads(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		// middle makes the calls of the middle transaction. state is the SQLSTATE that its commit must return, or ""
		// if the commit must succeed.
		middle func(d desk, tx guard.DB)
		state  string
	}{
		"claim and complete": {
			middle: func(d desk, tx guard.DB) { claimAndComplete(d.key("middle's"), tx) },
		},
		"claim, and another key's replay":            {middle: claimAndReplay, state: serializationFailure},
		"a dead claim taken over":                    {middle: takeOver, state: serializationFailure},
		"a dead claim taken over, and another claim": {middle: takeOverAndClaim, state: serializationFailure},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t, newTarget(t))
			_, err := d.owner.Exec(t.Context(), `ALTER TABLE guard.idempotency_keys SET (fillfactor = 100)`)
			require.NoError(t, err)
			// This test needs the takeover to write to the index. Its UPDATE does so if the row's table page has no
			// room for the new row version. Ending the lease with an earlier UPDATE would leave a dead row version,
			// whose space could be reused. So insert the claim with its lease already ended.
			_, err = d.owner.Exec(t.Context(), `INSERT INTO guard.idempotency_keys
				(scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
				VALUES ($1, 'dead', $2, $3, 1, now(), now(), now(), now() + interval '1 hour')`,
				d.request.Scope, d.request.Path, d.request.Hash)
			require.NoError(t, err)
			claimAndComplete(d.key("completed"), d.app)

			serializable := pgx.TxOptions{IsoLevel: pgx.Serializable}
			reader, _ := d.begin(serializable)
			middle, _ := d.begin(serializable)
			writer, _ := d.begin(serializable)
			require.Equal(t, guard.Replay, d.key("completed").claim(reader).Outcome)
			test.middle(d, middle)
			require.Equal(t, guard.Claimed, d.key("writer's").claim(writer).Outcome)
			require.NoError(t, writer.Commit(t.Context()))
			require.Equal(t, test.state, postgres.SQLState(middle.Commit(t.Context())))
			require.NoError(t, reader.Commit(t.Context()))

			if test.state == "" {
				return
			}
			retry, _ := d.begin(serializable)
			test.middle(d, retry)
			require.NoError(t, retry.Commit(t.Context()), "alone, its retry passes")
		})
	}
}

func claimAndComplete(d desk, tx guard.DB) {
	d.complete(tx, d.claim(tx).Fence, created("middle"))
}

func claimAndReplay(d desk, tx guard.DB) {
	require.Equal(d, guard.Claimed, d.key("middle's").claim(tx).Outcome)
	require.Equal(d, guard.Replay, d.key("completed").claim(tx).Outcome)
}

func takeOver(d desk, tx guard.DB) {
	require.True(d, d.key("dead").claim(tx).Recovered)
}

func takeOverAndClaim(d desk, tx guard.DB) {
	takeOver(d, tx)
	require.Equal(d, guard.Claimed, d.key("middle's").claim(tx).Outcome)
}

func (d desk) key(key string) desk {
	d.request.Key = key
	return d
}
