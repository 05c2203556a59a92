package guard_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestFindingAndCountingDoubts(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	const claim = `SELECT downstream_key
		FROM guard.open_request_with_note('17', $1, 'POST /', sha256(''), p_note => nullif($2, ''))`
	for key, note := range map[string]string{"plain": "", "renewed": "", "noted": `{"order": 1}`} {
		sent := rows(t, conn, claim, key, note)
		require.Equal(t, sent, rows(t, conn, `SELECT downstream_key FROM guard.operator_describe('17', $1)`, key))
	}
	fence := rows(t, conn, `SELECT fence::text FROM guard.inspect('17', 'renewed')`)[0]
	run(t, conn, `INSERT INTO guard.renewals VALUES ('17', 'renewed', `+fence+`, now() + interval '1 hour')`)
	for _, step := range []struct{ change, unsettled, counts string }{
		{"verdict = NULL", "", "0 0"},
		{pgtest.Backdate("20 minutes", "lease_until", "deadline"), "noted plain", "1 0"},
		{pgtest.Backdate("3 hours", "deadline"), "noted plain", "1 1"},
		{"verdict = 'unpaid'", "noted plain", "1 0"},
		{pgtest.Backdate("23 hours", "deadline"), "noted plain", "1 1"},
	} {
		run(t, conn, "UPDATE guard.idempotency_keys SET "+step.change)
		require.Equal(t, []string{step.unsettled, step.counts}, rows(t, conn, `
			SELECT coalesce(string_agg(key, ' ' ORDER BY key), '') FROM guard.operator_find('17', 'unsettled')
			UNION ALL
			SELECT without_note || ' ' || notes_overdue FROM guard.count_doubts()`), step.change)
	}
}
