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
	var blocks []string
	for _, kind := range []string{"Charge", "Refund", "Dispute"} {
		var arrows string
		var ambiguous bool
		require.NoError(t, conn.QueryRow(t.Context(), `
			SELECT string_agg(format(E'    %s --> %s: %s\n', s, next_state, evidence), '' ORDER BY s COLLATE "C", evidence COLLATE "C"),
			       count(*) <> count(DISTINCT (s, evidence))
			  FROM payments.list_transitions(), unnest(states) AS s WHERE lower($1) = ANY (kinds)`, kind).Scan(&arrows, &ambiguous))
		require.False(t, ambiguous, "two rows for one state and evidence")
		blocks = append(blocks, "### "+kind, "```mermaid\nstateDiagram-v2\n    [*] --> processing\n"+arrows+"```")
	}
	generated.Passage(t, "docs/reference/orders.md", blocks...)
}
