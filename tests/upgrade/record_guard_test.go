//go:build slow && manual

package upgrade

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// openKey claims a key of the scope "app", with more named arguments for open_request_with_note. It returns after a
// lease of a millisecond has ended.
func (r *recorder) openKey(key, arguments string) {
	r.exec(fmt.Sprintf(`SELECT guard.open_request_with_note('app', '%s', 'POST /', sha256(''),
		p_token => uuid_send(gen_random_uuid()), p_lease_seconds => 0.001, %s), pg_sleep(0.01)`, key, arguments))
}

// closeKey ends the key's newest attempt with a status.
func (r *recorder) closeKey(key string, isRecovered bool, status int) {
	r.exec(fmt.Sprintf(`SELECT guard.close_request('app', '%[1]s', fence::text, %[2]t, 'POST /', sha256(''), %[3]d,
		'{}', 'ended', p_ttl_seconds => 3e8) FROM guard.inspect('app', '%[1]s')`, key, isRecovered, status))
}

// makeDroppedDoubts leaves a record of each way in which a key stops showing its doubt.
func (r *recorder) makeDroppedDoubts() {
	for range 2 {
		r.openKey("covered", "p_recovers => true, p_ttl_seconds => 3e8")
	}
	r.closeKey("covered", true, 402)
	for _, key := range []string{"overwritten", "purged"} {
		r.openKey(key, "p_ttl_seconds => 0.001")
	}
	r.exec(`SELECT guard.claim('app', 'overwritten', 'POST /other', sha256(''), p_ttl => '3400 days',
		p_recovers => true)`)
	r.exec(`CALL guard.purge(p_in_doubt_grace => '0')`)
}

// makeNotedKeys leaves a key at each stage of reconciling.
func (r *recorder) makeNotedKeys() {
	for _, key := range []string{"noted", "declined", "handed-out", "paid", "final", "unpaid", "closed", "erased"} {
		r.openKey(key, `p_ttl_seconds => 3e8, p_note => '{"order": "`+key+`", "amount": 1000}'`)
	}
	r.closeKey("declined", false, 402)
	r.exec(`SELECT guard.next_doubt('{"order": "handed-out"}')`)
	// The tickets are made up, because the later stages take hours to reach.
	r.exec(`SELECT guard.settle_doubt('app', v.key, k.fence || ':' || v.stage, v.verdict, v.status, '{}', v.key::bytea)
		  FROM (VALUES ('paid', 'early', 'paid', 201), ('final', 'final', 'paid', 201),
		               ('unpaid', 'quiet', 'unpaid', 402), ('closed', 'early', 'closed', 402)
		       ) AS v (key, stage, verdict, status), guard.inspect('app', v.key) AS k`)
	runCommand(r.t, r.db, r.program,
		"keys", "erase-note", "app", "erased", "--actor", "ann", "--reason", "the buyer asked", "--yes")
}

// makeRenewedLeases leaves a key that only its renewal holds, and one whose attempt has ended despite its renewal.
func (r *recorder) makeRenewedLeases() {
	for _, key := range []string{"renewed", "abandoned"} {
		r.openKey(key, "p_ttl_seconds => 3e8")
		r.exec(fmt.Sprintf(
			`SELECT guard.renew_request('app', '%[1]s', fence::text, 60) FROM guard.inspect('app', '%[1]s')`, key))
	}
	r.closeKey("abandoned", false, 500)
	r.exec(`UPDATE guard.renewals SET lease_until = now() + interval '3400 days'`)
}

// makeRepeatedKeys sends headers that repeat a short key. One stays in doubt, and one gets a stored response.
func (r *recorder) makeRepeatedKeys(inDoubt, stored string) {
	const start = `CALL guard.start('app', $1, 'POST /', '', gen_random_uuid(),
		p_lease_seconds => 1, p_ttl_seconds => 3e8)`
	var ticket string
	for _, header := range []string{inDoubt, stored} {
		require.NoError(r.t, r.conn.QueryRow(r.t.Context(), start, header).Scan(&ticket, nil, nil, nil, nil, nil))
	}
	r.exec("SELECT guard.finish($t$" + ticket + "$t$, 201, 'seven')")
}

// makeReleasedKey releases a key that has a note. The operators' log keeps the note.
func (r *recorder) makeReleasedKey() {
	r.openKey("released", `p_ttl_seconds => 3e8, p_note => '{"order": "released", "amount": 1000}'`)
	runCommand(r.t, r.db, r.program,
		"keys", "release", "app", "released", "--actor", "ann", "--reason", "no charge at the provider", "--yes", "--recent")
}
