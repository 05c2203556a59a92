package guardmodel

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// steppedClock is the SQL that installs a fake clock, which a test can set. Real time does not move this clock, but
// each read adds one microsecond. A test can therefore make a lease end at the exact moment when a claim reads the
// clock. cloneStepped makes the guard's functions use it. It also turns off the lock timeout of open_request and
// open_requests.
const steppedClock = `
CREATE SCHEMA proof;
GRANT USAGE ON SCHEMA proof TO payonce_app;
CREATE UNLOGGED SEQUENCE proof.microseconds MINVALUE 0;
CREATE FUNCTION proof.now() RETURNS timestamptz LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN timestamptz '2030-01-01 00:00:00Z' + nextval('proof.microseconds') * interval '1 microsecond';
END $$;
-- Advances the simulated clock to the given number of hours after its start, unless it is already past that time.
CREATE FUNCTION proof.pass_time(hour int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF (SELECT last_value FROM proof.microseconds) < hour * 3600000000 THEN
        PERFORM setval('proof.microseconds', hour * 3600000000 - 1);
    END IF;
END $$;
CREATE FUNCTION proof.reset() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM guard.idempotency_keys;
    PERFORM setval('proof.microseconds', 0);
END $$;`

// epoch is the time at which the fake clock starts, which the tests call hour 0.
var epoch = time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)

// clockReaders are the guard functions that read the clock.
var clockReaders = []string{
	"claim_key", "take_over", "is_held", "complete", "extend", "abandon", "purge_batch", "open_request_with_note", "complete_request",
	"open_requests", "close_requests", "enter_request", "store_request", "claim_ticket", "lock_key", "refuse_locked_key",
}

// cloneStepped clones the database and makes its guard functions use the stepped clock.
func (t Target) cloneStepped(ctx context.Context, changes ...replacement) (Target, func(context.Context) error, error) {
	for _, function := range clockReaders {
		changes = append(changes, replacement{function, "clock_timestamp()", "proof.now()"})
	}
	// Turn off the lock timeout, so that only the test's schedule decides how long a call waits.
	for _, function := range []string{"open_request_with_note", "open_requests"} {
		changes = append(changes, replacement{function, "'250ms'", "'0'"})
	}
	copied, drop, err := t.clone(ctx, changes...)
	if err != nil {
		return Target{}, nil, err
	}
	return copied, drop, execute(ctx, copied.Owner, steppedClock)
}

// begin sets the clock to hour 0 and inserts the initial row of key 0.
func begin(ctx context.Context, owner *pgx.Conn, initial state) error {
	batch := &pgx.Batch{}
	batch.Queue(`SELECT proof.reset()`)
	if initial.exists {
		hour := func(h int) time.Time { return epoch.Add(time.Duration(h) * time.Hour) }
		request := requestOf(0, initial.request)
		var status *int
		var headers map[string]string
		var body []byte
		var completedAt *time.Time
		lockedAt := hour(initial.expiresAt - initial.life)
		if initial.response != 0 {
			response := responseOf(initial.response)
			status, headers, body, completedAt = &response.Status, response.Headers, response.Body, &lockedAt
		}
		batch.Queue(`INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status,
			response_headers, response_body, locked_at, lease_until, completed_at, created_at, expires_at)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $9, $12)`,
			scope, keyName(0), request.Path, request.Hash, initial.fence, status, headers, body,
			lockedAt, hour(initial.leaseUntil), completedAt, hour(initial.expiresAt))
	}
	if err := owner.SendBatch(ctx, batch).Close(); err != nil {
		return fmt.Errorf("lay the initial row: %w", err)
	}
	return nil
}
