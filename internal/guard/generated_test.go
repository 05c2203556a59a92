package guard_test

import (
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
		strings.Join(functions, "\n\n"), "## Errors", generated.Table([]string{"SQLSTATE", "name", "meaning"}, states))
}
