package guard_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/generated"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/sql"
)

// offeredCalls are the routines that users of SQL are offered, in the order in which the reference describes them.
var offeredCalls = []string{"start", "finish", "claim", "complete", "once"}

// otherUserCalls are the further routines that the manual shows, or describes for users.
var otherUserCalls = []string{
	"abandon", "cancel_request", "check_installation", "close_request", "count_doubts", "distribute", "extend",
	"grant_access", "hold", "is_recovering", "lock_doubt", "mark_loss", "missing_indexes", "next_doubt", "open_request",
	"operator_find", "operator_forget", "operator_take_attempt", "purge", "record_commit", "reference", "release",
	"renew", "schedule_purge", "settle_doubt", "start_in_transaction", "unschedule_purge", "version",
}

func TestGeneratedReference(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	userCalls := slices.Concat(offeredCalls, otherUserCalls)
	functions := rows(t, conn, `
		SELECT format(E'### %1$s\n\n%4$s\nguard.%1$s(%2$s)\n\n%3$s\n%4$s', p.proname,
		              array_to_string(p.proargnames[:p.pronargs], ', '), obj_description(p.oid, 'pg_proc'), $1::text)
		  FROM pg_proc AS p
		 WHERE p.pronamespace = 'guard'::regnamespace AND obj_description(p.oid, 'pg_proc') NOT LIKE 'Internal:%'
		 ORDER BY array_position($2::text[], p.proname::text), p.proname`, "```", userCalls)
	for i, name := range userCalls {
		require.Contains(t, functions[i], "### "+name+"\n")
	}
	var states [][]string
	for _, state := range sql.States {
		if strings.HasPrefix(state.Code, "IK0") {
			states = append(states, []string{state.Code, state.Name, state.Meaning})
		}
	}
	header, offeredPairs, otherPairs := readTableOfPairs(t)
	generated.Page(t, "guard", "Guard functions",
		"[sql.md](../sql.md) is the guide. In psql, `\\df guard.*` shows types and defaults.",
		"## The calls to use", generated.Table(header, offeredPairs),
		strings.Join(functions[:len(offeredCalls)], "\n\n"),
		"## Other calls for users", strings.Join(functions[len(offeredCalls):len(userCalls)], "\n\n"),
		"## The packages' own calls",
		"The remaining routines belong to the packages and programs of this and the previous release. "+
			"Do not call them, because a later release may change or drop them.",
		generated.Table(header, otherPairs), strings.Join(functions[len(userCalls):], "\n\n"),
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
