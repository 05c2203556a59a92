package guard_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// In a statement that writes, Citus refuses volatile functions, STABLE functions applied to a column, and STABLE
// functions inside CASE or COALESCE. The result of such a call must be put into a variable first. See
// multi_router_planner.c in https://github.com/citusdata/citus. These tests run without Citus, so they check the rules
// on PostgreSQL's parse tree.

// writingWord matches the first keyword of a statement that writes. noStatement matches the false hits that must be
// masked first: FOR UPDATE, KEY UPDATE, DO UPDATE and string literals.
var (
	writingWord = regexp.MustCompile(`(?i)\b(?:WITH|INSERT\s+INTO|UPDATE|DELETE\s+FROM|MERGE\s+INTO)\b`)
	noStatement = regexp.MustCompile(`(?i)\b(?:FOR|KEY|DO)\s+UPDATE\b|'[^']*'`)
	writes      = regexp.MustCompile(`(?i)\b(?:INSERT\s+INTO|UPDATE|DELETE\s+FROM|MERGE\s+INTO)\b`)
	intoWord    = regexp.MustCompile(`(?i)(?:INSERT\s+|MERGE\s+)?\bINTO\s+(?:STRICT\s+)?[\w.]+(?:\s*,\s*[\w.]+)*`)
	notStatic   = regexp.MustCompile(`--[^\n]*|(?s:\$query\$.*?\$query\$)`)
	variable    = regexp.MustCompile(`(?m)^\s*([vc]_\w+)\s+(?:CONSTANT\s+)?([\w.]+(?:\[\])?)\s*(?::=[^;]*)?;`)
)

// writingStatements takes a PL/pgSQL body and returns its SQL statements that write. It removes the code around them,
// such as a leading IF condition or an INTO clause for variables. It assumes that no string literal contains ";" or
// "--".
func writingStatements(body string) []string {
	var found []string
	for chunk := range strings.SplitSeq(notStatic.ReplaceAllString(body, ""), ";") {
		masked := noStatement.ReplaceAllStringFunc(chunk, func(s string) string { return strings.Repeat("x", len(s)) })
		start := writingWord.FindStringIndex(masked)
		if start == nil || !writes.MatchString(masked[start[0]:]) {
			continue
		}
		found = append(found, intoWord.ReplaceAllStringFunc(chunk[start[0]:], func(into string) string {
			if strings.HasPrefix(strings.ToUpper(into), "INTO") {
				return ""
			}
			return into
		}))
	}
	return found
}

// parsed returns PostgreSQL's parse tree of a statement. The argument "variables" declares the statement's variables,
// in the form of a parameter list.
func parsed(t *testing.T, conn *pgx.Conn, variables, statement string) string {
	t.Helper()
	probe := fmt.Sprintf(`
		SET search_path = pg_catalog, pg_temp;
		DROP FUNCTION IF EXISTS public.probe;
		CREATE FUNCTION public.probe(%s) RETURNS void LANGUAGE sql BEGIN ATOMIC %s; END`, variables, statement)
	_, err := conn.Exec(t.Context(), probe)
	require.NoError(t, err, probe)
	var tree string
	require.NoError(t, conn.QueryRow(t.Context(),
		"SELECT prosqlbody::text FROM pg_proc WHERE proname = 'probe'").Scan(&tree))
	return tree
}

var isChoice = map[string]bool{"CASE": true, "CASEEXPR": true, "COALESCE": true, "COALESCEEXPR": true}

var treeToken = regexp.MustCompile(`\{(\w+)|\}|:(?:funcid|opfuncid) (\d+)`)

// citusFaults returns the function calls in a parse tree that Citus would refuse.
func citusFaults(tree string, functions map[int]function) []string {
	type node struct {
		name    string
		calls   function
		columns bool // true if the node's subtree refers to a column
	}
	var path []node
	var faults []string
	choices := 0
	for _, token := range treeToken.FindAllStringSubmatch(tree, -1) {
		switch {
		case token[1] != "":
			path = append(path, node{name: token[1]})
			if isChoice[token[1]] {
				choices++
			}
			if token[1] == "COERCEVIAIO" { // its functions are those of the types
				path[len(path)-1].calls = function{"a cast by way of text", "s"}
			}
		case token[2] != "":
			oid, _ := strconv.Atoi(token[2])
			path[len(path)-1].calls = functions[oid]
		default:
			done := path[len(path)-1]
			path = path[:len(path)-1]
			if len(path) > 0 {
				path[len(path)-1].columns = path[len(path)-1].columns || done.columns || done.name == "VAR"
			}
			switch volatility := done.calls.volatility; {
			case volatility == "v":
				faults = append(faults, "volatile "+done.calls.name)
			case volatility == "s" && done.columns:
				faults = append(faults, done.calls.name+" on a column")
			case volatility == "s" && choices > 0:
				faults = append(faults, done.calls.name+" in a choice")
			}
			if isChoice[done.name] {
				choices--
			}
		}
	}
	return faults
}

type function struct{ name, volatility string }

func TestCitusTakesEachStatementThatWrites(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	functions := map[int]function{}
	all, err := conn.Query(t.Context(), `SELECT oid::int, proname::text, provolatile::text FROM pg_proc`)
	require.NoError(t, err)
	var oid int
	var f function
	_, err = pgx.ForEachRow(all, []any{&oid, &f.name, &f.volatility}, func() error {
		functions[oid] = f
		return nil
	})
	require.NoError(t, err)

	found, err := conn.Query(t.Context(), `
		SELECT p.oid::regprocedure::text, p.prosrc, coalesce((
		       SELECT string_agg(format('%I %s', a.name, format_type(a.type, NULL)), ', ')
		         FROM unnest(p.proargnames, coalesce(p.proallargtypes, p.proargtypes::oid[])) AS a (name, type)), '')
		  FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang
		 WHERE p.pronamespace IN `+ourSchemas+` AND l.lanname = 'plpgsql'
		   AND p.proname NOT IN ('open_requests', 'close_requests') -- they return at once on Citus`)
	require.NoError(t, err)
	type source struct{ Signature, Body, Arguments string }
	sources, err := pgx.CollectRows(found, pgx.RowToStructByPos[source])
	require.NoError(t, err)
	seen := 0
	for _, s := range sources {
		variables := []string{}
		if s.Arguments != "" {
			variables = append(variables, s.Arguments)
		}
		for _, declared := range variable.FindAllStringSubmatch(s.Body, -1) {
			variables = append(variables, declared[1]+" "+strings.Replace(declared[2], "record", "payments.cases", 1))
		}
		for _, statement := range writingStatements(s.Body) {
			// Skip statements that write no sharded table. Also skip an INSERT without DO UPDATE. It may call any
			// function, because Citus computes the values on the coordinator and sends only the results to a worker.
			if !writesShards.MatchString(statement) || strings.HasPrefix(statement, "INSERT INTO payments.") && !strings.Contains(statement, "DO UPDATE") {
				continue
			}
			seen++
			require.Empty(t, citusFaults(parsed(t, conn, strings.Join(variables, ", "), statement), functions), "%s: %s", s.Signature, statement)
		}
	}
	require.GreaterOrEqual(t, seen, 70, "the statements are found")
	require.Empty(t, rows(t, conn, `
		SELECT d.adrelid::regclass::text FROM pg_attrdef AS d JOIN pg_class AS c ON c.oid = d.adrelid
		 WHERE c.relnamespace = 'guard'::regnamespace
		UNION ALL
		SELECT g.tgrelid::regclass::text FROM pg_trigger AS g JOIN pg_class AS c ON c.oid = g.tgrelid
		 WHERE c.relnamespace = 'guard'::regnamespace AND NOT g.tgisinternal`), "nor in a default or a trigger")

	for statement, fault := range map[string]string{
		// The first example is a realistic mistake. If guard.complete contained it, no key could be completed on
		// Citus.
		"UPDATE guard.idempotency_keys AS k SET expires_at = k.expires_at + (v_now - k.locked_at)":             "timestamptz_pl_interval on a column",
		"UPDATE guard.idempotency_keys AS k SET expires_at = v_now + (k.expires_at - k.locked_at)":             "timestamptz_pl_interval on a column",
		"UPDATE guard.idempotency_keys AS k SET key = 'k' WHERE k.locked_at::text = ''":                        "a cast by way of text on a column",
		"UPDATE guard.idempotency_keys AS k SET locked_at = clock_timestamp()":                                 "volatile clock_timestamp",
		"DELETE FROM guard.idempotency_keys AS k WHERE k.locked_at < now() - interval '1 day'":                 "",
		"UPDATE guard.idempotency_keys AS k SET locked_at = coalesce(v_now, now())":                            "now in a choice",
		"UPDATE guard.idempotency_keys AS k SET locked_at = CASE WHEN k.fence = 1 THEN now() ELSE v_now END":   "now in a choice",
		"UPDATE guard.idempotency_keys AS k SET locked_at = v_now + interval '1 day', lease_until = locked_at": "",
	} {
		var expected []string
		if fault != "" {
			expected = []string{fault}
		}
		require.Equal(t, expected, citusFaults(parsed(t, conn, "v_now timestamptz", statement), functions), statement)
	}
}
