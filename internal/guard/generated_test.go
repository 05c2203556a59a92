package guard_test

import (
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestGeneratedReference(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	functions := rows(t, conn, `
		SELECT format(E'## %1$s\n\n%4$s\nguard.%1$s(%2$s)\n\n%3$s\n%4$s', p.proname,
		              array_to_string(p.proargnames[:p.pronargs], ', '), obj_description(p.oid, 'pg_proc'), $1::text)
		  FROM pg_proc AS p
		 WHERE p.pronamespace = 'guard'::regnamespace AND obj_description(p.oid, 'pg_proc') NOT LIKE 'Internal:%'
		 ORDER BY p.proname`, "```")
	result, err := conn.Query(t.Context(), "SELECT ARRAY[sqlstate, name, meaning] FROM guard.sqlstates() WHERE sqlstate < 'IK1'")
	require.NoError(t, err)
	states, err := pgx.CollectRows(result, pgx.RowTo[[]string])
	require.NoError(t, err)
	generated.Page(t, "guard", "Guard functions", "[sql.md](../sql.md) is the guide. In psql, `\\df guard.*` shows types and defaults.",
		"Which pair of functions to use:", readTableOfPairs(t), strings.Join(functions, "\n\n"), "## Errors", generated.Table([]string{"SQLSTATE", "name", "meaning"}, states))
}

// readTableOfPairs returns the Markdown table "Which pair of functions to use" from the opening comment of head.sql.
func readTableOfPairs(t *testing.T) string {
	head, err := os.ReadFile("guardsql/head.sql")
	require.NoError(t, err)
	var table []string
	for line := range strings.SplitSeq(string(head), "\n") {
		if row, ok := strings.CutPrefix(line, "-- |"); ok {
			table = append(table, "|"+row)
		}
	}
	require.NotEmpty(t, table)
	return strings.Join(table, "\n")
}
