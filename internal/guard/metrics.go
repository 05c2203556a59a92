package guard

import "github.com/payonce/payonce/internal/telemetry/metrics"

// KeyMetrics reads the number of idempotency keys in each state. Ages are
// measured by the database's clock.
var KeyMetrics = metrics.Reading{
	Name: "keys",
	SQL: `SELECT s.held::double precision, s.in_doubt::double precision, s.completed::double precision,
       s.expired::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - s.in_doubt_since)::double precision,
       extract(epoch FROM pg_catalog.clock_timestamp() - s.oldest_expired_at)::double precision
  FROM guard.stats() AS s`,
	Gauges: []metrics.Gauge{
		{Name: "keys", Help: keysHelp, Label: [2]string{"state", "held"}},
		{Name: "keys", Help: keysHelp, Label: [2]string{"state", "in_doubt"}},
		{Name: "keys", Help: keysHelp, Label: [2]string{"state", "completed"}},
		{Name: "keys", Help: keysHelp, Label: [2]string{"state", "expired"}},
		{Name: "keys_in_doubt_oldest_age_seconds", Help: "Age of the oldest key in doubt."},
		{Name: "purge_lag_seconds", Help: "Time since the oldest key expired that is not purged yet."},
	},
}

const keysHelp = "Idempotency keys, by state; expired ones wait for the purge."

// DoubtMetrics tells the doubt that needs a person from the doubt that an application's reconciler is settling.
var DoubtMetrics = metrics.Reading{
	Name: "doubts",
	SQL: `SELECT extract(epoch FROM pg_catalog.clock_timestamp() - d.without_note_since)::double precision,
       d.notes_overdue::double precision, d.dropped::double precision
  FROM guard.count_doubts() AS d`,
	Gauges: []metrics.Gauge{
		{Name: "keys_without_note_oldest_age_seconds", Help: "Age of the oldest key in doubt that has no note."},
		{Name: "notes_overdue", Help: "Keys with a note that the application's reconciler should have settled."},
		{Name: "dropped_doubts", Help: "Records of doubt that no key shows any more."},
	},
}
