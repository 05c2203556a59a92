package guard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Each way to write a claim, a response or a decision makes its transaction wait for the disk. Only off is changed.
func TestWritesWaitForTheDisk(t *testing.T) {
	t.Parallel()
	if pgtest.OnCitus() {
		t.Skip("a call changes the setting of the node that runs it")
	}
	conn := pgtest.New(t).Conn(t)
	const (
		request = "('s', 'new', 'POST /', sha256(''))"
		held    = " FROM guard.idempotency_keys WHERE key = 'held'"
	)
	ticket := rows(t, conn,
		"SELECT ticket FROM guard.start_in_transaction('s', 'held', 'POST /', '', gen_random_uuid())")[0]
	run(t, conn, "SELECT guard.claim('s', 'lapsed', 'POST /', sha256(''), '1 microsecond')")
	for _, call := range []string{
		"guard.claim" + request,
		"guard.open_request" + request,
		"guard.open_request('s', 'lapsed', 'POST /', sha256(''), p_recovers => true)",
		"guard.open_requests('{s}', '{new}', '{POST /}', ARRAY[sha256('')], '{null}', '{f}', '{60}', '{60}')",
		"guard.start_in_transaction('s', 'new', 'POST /', '', gen_random_uuid())",
		"guard.once('s', 'new')",
		"guard.record_claim('s', 'new', ticket, 'POST /', sha256('')) FROM guard.enter_request" + request,
		"guard.complete(scope, key, fence, 201, '{}', '')" + held,
		"guard.complete_request(scope, key, fence, 201, '{}', '')" + held,
		`guard.close_requests(ARRAY[scope], ARRAY[key], ARRAY[fence::text], '{201}', '{"{}"}', '{""}')` + held,
		"guard.finish('" + ticket + "', 201)",
		"guard.finish('" + ticket + "', 402)",
		"guard.operator_forget('s', 'lapsed', 'ann', 'a reason')",
		"guard.operator_take('s', 'lapsed', 'release', 'ann', 'a reason')",
		"guard.mark_loss(now())",
	} {
		for before, after := range map[string]string{"off": "on", "local": "local", "remote_apply": "remote_apply"} {
			run(t, conn, "SET synchronous_commit = "+before)
			run(t, conn, "BEGIN")
			run(t, conn, "SELECT "+call)
			require.Equal(t, []string{after}, rows(t, conn, "SHOW synchronous_commit"), call)
			run(t, conn, "ROLLBACK")
		}
	}
}
