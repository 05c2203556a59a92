package pgtest

import "testing"

// JournalEvents lists the event names that the installed functions write to the journal.
func (db *DB) JournalEvents(t testing.TB) []string {
	t.Helper()
	var events []string
	err := db.Conn(t).QueryRow(t.Context(), `
SELECT array_agg(DISTINCT event[1])
  FROM pg_proc AS p,
       regexp_matches(p.prosrc, 'INSERT INTO payments\.journal[^;]*', 'g') AS statement,
       regexp_matches(statement[1], $1, 'g') AS event
 WHERE p.pronamespace = 'payments'::regnamespace AND event[1] !~ '_id$'`,
		`'((?:order|charge|refund|dispute|payment|operator)_[a-z_]*[a-z]|notified)'`).Scan(&events)
	if err != nil || len(events) == 0 {
		t.Fatalf("found no journal events: %v", err)
	}
	// The functions build these names from a movement's kind and status, so the search above cannot find them.
	return append(events, "charge_pending", "charge_succeeded", "charge_failed", "charge_released",
		"refund_pending", "refund_succeeded", "refund_failed")
}
