package guard_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// bodies maps the signature of each function in the schemas guard and payments to its body. condition is appended to
// the query's WHERE clause.
func bodies(t *testing.T, conn *pgx.Conn, condition string) map[string]string {
	t.Helper()
	result, err := conn.Query(t.Context(), `
		SELECT p.oid::regprocedure::text, p.prosrc FROM pg_proc AS p WHERE p.pronamespace IN `+ourSchemas+condition)
	require.NoError(t, err)
	found := map[string]string{}
	var function, body string
	_, err = pgx.ForEachRow(result, []any{&function, &body}, func() error {
		found[function] = body
		return nil
	})
	require.NoError(t, err)
	require.NotEmpty(t, found)
	return found
}

var dollarQuote = regexp.MustCompile(`^\$(?:[A-Za-z_]\w*)?\$`)

// withoutText removes comments, and the inside of string literals, so that
// what is left is code.
func withoutText(sql string) string {
	var code strings.Builder
	for len(sql) > 0 {
		length := 1
		switch quote := dollarQuote.FindString(sql); {
		case strings.HasPrefix(sql, "--"):
			length = upTo(sql, "\n", 2) - 1
		case strings.HasPrefix(sql, "/*"):
			length = upTo(sql, "*/", 2)
		case sql[0] == '\'':
			length = upTo(sql, "'", 1)
			code.WriteString("''")
		case quote != "":
			length = upTo(sql, quote, len(quote))
			code.WriteString("''")
		default:
			code.WriteByte(sql[0])
		}
		sql = sql[min(max(length, 1), len(sql)):]
	}
	return code.String()
}

// upTo searches sql[skip:] for the given string, and returns the position in sql just after it.
func upTo(sql, end string, skip int) int {
	at := strings.Index(sql[skip:], end)
	if at < 0 {
		return len(sql) + 1
	}
	return skip + at + len(end)
}

func TestWithoutText(t *testing.T) {
	t.Parallel()
	for sql, code := range map[string]string{
		"a -- it's a comment; b\nc":        "a \nc",
		"a -- to the end":                  "a ",
		"a /* it's; */ b":                  "a  b",
		"a 'it''s -- no comment; /*' b":    "a '''' b",
		"a $q$ it's -- text; $$ $q$ b":     "a '' b",
		"a $$ text; $$ b":                  "a '' b",
		"f($1, 'x')":                       "f($1, '')",
		"RAISE EXCEPTION 'a'; -- 'b\n'c';": "RAISE EXCEPTION ''; \n'';",
	} {
		require.Equal(t, code, withoutText(sql), sql)
	}
}

var called = regexp.MustCompile(`([a-zA-Z_][\w.]*)\s*\(`)

// TestHotFunctionsKeepTheRules checks the SQL functions of the hot path with these patterns. Among other things, those
// functions must not contain:
//   - An EXCEPTION block, which costs a subtransaction.
//   - Sequences, advisory locks and settings, which can outlive the transaction or tie it to one session.
//   - Dynamic SQL, which these checks cannot inspect.
var (
	raises    = regexp.MustCompile(`(?i)\bRAISE\s+EXCEPTION\b`)
	forbidden = regexp.MustCompile(`(?i)\bEXCEPTION\b|\b(?:nextval|currval|setval|lastval)\b|advisory|\bset_config\b` +
		`|(?:^|;|\b(?:BEGIN|THEN|ELSE|LOOP))\s*(?:SET|RESET)\b|\bEXECUTE\b|\b(?:UN)?LISTEN\b|\bNOTIFY\b|\bpg_notify\b` +
		`|\bTEMP(?:ORARY)?\b|\bLOCK\s+TABLE\b|\b(?:COMMIT|ROLLBACK|SAVEPOINT)\b`)
	tableRead  = regexp.MustCompile(`(?i)\b(?:FROM|UPDATE|INTO|JOIN|USING)\s+(?:ONLY\s+)?guard\.idempotency_keys\b`)
	namesScope = regexp.MustCompile(`\bscope = p_scope\b`)
	namesKey   = regexp.MustCompile(`\bkey = p_key\b`)
	insertsKey = regexp.MustCompile(`\(\s*scope, key, [\w,\s]+\)\s*VALUES\s*\(\s*p_scope, p_key, `)
)

// hotFaults returns the rules of the hot path that a function body breaks. The argument "hot" names the functions that
// it may call.
func hotFaults(body string, hot []string) []string {
	code := raises.ReplaceAllString(withoutText(body), "RAISE")
	var faults []string
	if found := forbidden.FindString(code); found != "" {
		faults = append(faults, "has "+strings.Join(strings.Fields(found), " "))
	}
	for _, call := range called.FindAllStringSubmatch(code, -1) {
		if name, ours := strings.CutPrefix(call[1], "guard."); ours && !slices.Contains(hot, name) {
			faults = append(faults, "calls "+call[1])
		}
	}
	for statement := range strings.SplitSeq(code, ";") {
		named := namesScope.MatchString(statement) && namesKey.MatchString(statement) || insertsKey.MatchString(statement)
		if tableRead.MatchString(statement) && !named {
			faults = append(faults, "does not name scope and key")
		}
	}
	return faults
}

// The hot path consists of the guard's functions that have a parameter p_key or are IMMUTABLE. They must keep the
// rules that hotFaults checks.
func TestHotFunctionsKeepTheRules(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	const isHot = ` AND p.pronamespace = 'guard'::regnamespace AND ('p_key' = ANY (p.proargnames) OR p.provolatile = 'i')`
	hot := rows(t, conn, `SELECT p.proname::text FROM pg_proc AS p WHERE true`+isHot)
	require.Subset(t, hot, []string{"claim", "complete", "release", "extend", "abandon", "hold"})
	for function, body := range bodies(t, conn, isHot) {
		callable := hot
		if strings.HasPrefix(function, "guard.open_request_with_note(") { // distribute leaves it on the coordinator
			callable = append(slices.Clone(hot), "is_recovering")
		}
		// This is the only setting that a call may change. It ends with the transaction.
		body = strings.ReplaceAll(body, "SET LOCAL synchronous_commit = on;", "NULL;")
		// Advisory locks and subtransactions are confined to these functions.
		switch name, _, _ := strings.Cut(function, "("); name {
		case "guard.lock_key", "guard.open_request_with_note":
			body = strings.ReplaceAll(body, "advisory", "")
		case "guard.preview_claim":
			body = strings.Replace(body, "\nEXCEPTION\n", "\n", 1)
		case "guard.find_renewal", "guard.read_note":
			body = strings.Replace(body, "  EXCEPTION", "", 1)
		}
		require.Empty(t, hotFaults(body, callable), function)
	}
	require.Empty(t, rows(t, conn, `
		SELECT c.relname::text FROM pg_class AS c WHERE c.relnamespace = 'guard'::regnamespace AND c.relkind = 'S'`), "no sequence")

	for body, fault := range map[string]string{
		"BEGIN a(); EXCEPTION WHEN unique_violation THEN NULL; END;": "has EXCEPTION",
		"v_a := nextval('s');":                                         "has nextval",
		"PERFORM pg_try_advisory_lock(1);":                             "has advisory",
		"BEGIN SET LOCAL lock_timeout = 0; END;":                       "has BEGIN SET",
		"BEGIN a(); RESET ALL; END;":                                   "has ; RESET",
		"PERFORM set_config('a', 'b', false);":                         "has set_config",
		"EXECUTE 'SELECT 1';":                                          "has EXECUTE",
		"COMMIT;":                                                      "has COMMIT",
		"PERFORM guard.stats();":                                       "calls guard.stats",
		"UPDATE guard.idempotency_keys AS k SET fence = 1;":            "does not name scope and key",
		"DELETE FROM guard.idempotency_keys AS k WHERE k.key = p_key;": "does not name scope and key",
		"SELECT 1 INTO v_a FROM x JOIN guard.idempotency_keys AS k ON k.scope = p_scope;":                  "does not name scope and key",
		"INSERT INTO guard.idempotency_keys AS k (scope, key, fence) VALUES (p_key, p_scope, 1);":          "does not name scope and key",
		"IF true THEN PERFORM FROM guard.idempotency_keys AS k WHERE k.scope = p_scope OR key = v_k; END;": "does not name scope and key",
	} {
		require.Equal(t, []string{fault}, hotFaults(body, hot), body)
	}
	require.Empty(t, hotFaults(`
		DECLARE v_row guard.idempotency_keys;
		BEGIN
		    RAISE EXCEPTION 'SET'; -- EXCEPTION
		    UPDATE guard.idempotency_keys AS k SET fence = 1 WHERE k.scope = p_scope AND k.key = p_key;
		    PERFORM guard.hold(p_scope => p_scope);
		END;`, hot))
}
