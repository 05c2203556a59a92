package integration

import (
	"database/sql"
	"strings"
	"testing"
)

// addExpiredKeys installs a guard in a new schema, with keys that expired at distinct times.
func (f *fixture) addExpiredKeys(count int) (schema string) {
	schema = newName()
	f.install(schema)
	f.administer(strings.ReplaceAll(`ALTER TABLE guard.idempotency_keys SET (autovacuum_enabled = off);
		SELECT guard.once('old', '0', '30 days');
		UPDATE guard.idempotency_keys SET `+listShifts("'90 days'"), "guard.", schema+"."))
	f.administer(strings.ReplaceAll(`INSERT INTO guard.idempotency_keys
		SELECT copy.* FROM guard.idempotency_keys AS k, generate_series(2, $1::int) AS n, jsonb_populate_record(k,
			jsonb_build_object('key', n, 'expires_at', k.expires_at + n * interval '1 second')) AS copy`,
		"guard.", schema+"."), count)
	f.useSchema(schema)
	return schema
}

func (f *fixture) expectPurge(count int) {
	f.t.Helper()
	if deleted, err := f.guard.Purge(f.t.Context()); deleted != count || err != nil {
		f.t.Errorf("deleted %d keys with the error %v, want %d", deleted, err, count)
	}
}

func TestPurgeIsLinearDuringABackup(t *testing.T) {
	countReads := func(keys int) int {
		f := newFixture(t)
		schema := f.addExpiredKeys(keys)
		backup := must(f.admin.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead}))
		defer func() { _ = backup.Rollback() }()
		must(backup.ExecContext(t.Context(), "SELECT 1"))
		f.expectPurge(keys)
		f.guard.Close() // Its sessions report their statistics when they end.
		f.awaitNoConnections(schema)
		f.await(keys, "SELECT n_tup_del FROM pg_stat_user_tables WHERE relid = $1::regclass", schema+".idempotency_keys")
		return f.read("SELECT sum(idx_tup_read)::int FROM pg_stat_user_indexes WHERE schemaname = $1", schema)
	}
	few, many := countReads(3000), countReads(30000)
	if t.Log(few, many); few < 3000 || many > 12*few {
		t.Errorf("3,000 keys read %d index entries, and 30,000 read %d", few, many)
	}
}

func TestPurgeWithOnlyTheGrantForPurgeExpired(t *testing.T) {
	f := newFixture(t)
	schema := f.addExpiredKeys(1500)
	f.administer("REVOKE ALL ON FUNCTION " + schema + ".purge_batch FROM payonce_app")
	f.expectPurge(1500)
	f.administer("REVOKE ALL ON FUNCTION " + schema + ".purge_expired FROM payonce_app")
	_, err := f.guard.Purge(t.Context())
	f.expectError(err, "permission denied")
}
