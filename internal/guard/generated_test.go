package guard_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// offeredCalls are the routines that users of SQL are offered, in the order in which the reference describes them.
var offeredCalls = []string{"start", "finish", "claim", "complete", "once"}

func TestGeneratedReference(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	functions := rows(t, conn, `
		SELECT format(E'### %1$s\n\n%4$s\nguard.%1$s(%2$s)\n\n%3$s\n%4$s', p.proname,
		              array_to_string(p.proargnames[:p.pronargs], ', '), obj_description(p.oid, 'pg_proc'), $1::text)
		  FROM pg_proc AS p
		 WHERE p.pronamespace = 'guard'::regnamespace AND obj_description(p.oid, 'pg_proc') NOT LIKE 'Internal:%'
		 ORDER BY array_position($2::text[], p.proname::text), p.proname`, "```", offeredCalls)
	result, err := conn.Query(t.Context(), "SELECT ARRAY[sqlstate, name, meaning] FROM guard.sqlstates() WHERE sqlstate < 'IK1'")
	require.NoError(t, err)
	states, err := pgx.CollectRows(result, pgx.RowTo[[]string])
	require.NoError(t, err)
	header, offeredPairs, otherPairs := readTableOfPairs(t)
	generated.Page(t, "guard", "Guard functions",
		"[sql.md](../sql.md) is the guide. In psql, `\\df guard.*` shows types and defaults.",
		"## The calls to use", generated.Table(header, offeredPairs),
		strings.Join(functions[:len(offeredCalls)], "\n\n"),
		"## The packages' own pairs", "They stay supported, but an application does not need them.",
		generated.Table(header, otherPairs),
		"## Other functions, by name", strings.Join(functions[len(offeredCalls):], "\n\n"),
		"## Errors", generated.Table([]string{"SQLSTATE", "name", "meaning"}, states))
}

// readTableOfPairs reads the table "Which pair of functions to use" from the opening comment of head.sql. It divides
// the rows by whether the pair begins with one of offeredCalls.
func readTableOfPairs(t *testing.T) (header []string, offered, others [][]string) {
	head, err := os.ReadFile("guardsql/head.sql")
	require.NoError(t, err)
	for _, row := range regexp.MustCompile(`(?m)^-- \| (\w.*?) +\| (.*?) +\| (.*?) +\|$`).
		FindAllStringSubmatch(string(head), -1) {
		switch cells := row[1:]; {
		case header == nil:
			header = cells
		case slices.Contains(offeredCalls, cells[1]):
			offered = append(offered, cells)
		default:
			others = append(others, cells)
		}
	}
	require.Len(t, offered, 3)
	require.NotEmpty(t, others)
	return header, offered, others
}
