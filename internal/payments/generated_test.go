package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestGeneratedStateDiagrams(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	blocks := []string{"Drawn from the [transition table](../../sql/payments/movements/list_transitions.sql). Each arrow names the " +
		"[evidence](orders.md#evidence) that moves an attempt; all other evidence changes nothing. The API shows `unsent`, " +
		"`refused`, `closed` and `returned` as `failed`. A dispute that `succeeded` is lost for the merchant, a `refused` one is won."}
	for _, kind := range []string{"Charge", "Refund", "Dispute"} {
		var arrows string
		var ambiguous bool
		require.NoError(t, conn.QueryRow(t.Context(), `
			SELECT string_agg(format(E'    %s --> %s: %s\n', s, next_state, evidence), '' ORDER BY s COLLATE "C", evidence COLLATE "C"),
			       count(*) <> count(DISTINCT (s, evidence))
			  FROM payments.list_transitions(), unnest(states) AS s WHERE lower($1) = ANY (kinds)`, kind).Scan(&arrows, &ambiguous))
		require.False(t, ambiguous, "two rows for one state and evidence")
		blocks = append(blocks, "## "+kind, "```mermaid\nstateDiagram-v2\n    [*] --> processing\n"+arrows+"```")
	}
	generated.Page(t, "states", "States of charges, refunds and disputes", blocks...)
}
