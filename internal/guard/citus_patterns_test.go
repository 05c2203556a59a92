package guard_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

const shardedTable = `(?:guard\.(?:idempotency_keys|operator_log)|payments\.(?:orders|movements|order_items|inventory|journal|outbox|cases|order_lookups|search_terms|late_changes|provider_ids|deferred_erasures|returns|` +
	`unreviewed_imports))\b`

var (
	usesShards    = regexp.MustCompile(`\b(?:FROM|JOIN|UPDATE|INTO)\s+` + shardedTable + `(?:\s+AS\s+(\w+))?`)
	writesShards  = regexp.MustCompile(`\b(?:DELETE\s+FROM|UPDATE|INSERT\s+INTO)\s+` + shardedTable)
	usesLocal     = regexp.MustCompile(`\b(?:FROM|JOIN|UPDATE|INTO)\s+payments\.(?:statement\w+|api_keys|summaries|dispute_checks|recoveries|recovery_lists|servers|installation|reference_lookups)\s`)
	locksRows     = regexp.MustCompile(`\b(?:UPDATE|DELETE)\b`)
	namesMerchant = regexp.MustCompile(`\b(?:merchant|scope) = [pv]_|\bON CONFLICT\b`)
	simpleCase    = regexp.MustCompile(`\bCASE\s+[a-z(]`)
	noColumns     = regexp.MustCompile(`\b(?:SELECT|PERFORM)\s+FROM\s+` + shardedTable)
	// statementEnd splits a PL/pgSQL body at semicolons, and at each THEN or LOOP that ends a line. In our SQL, the
	// THEN of a CASE expression never ends a line.
	statementEnd = regexp.MustCompile(`;|\b(?:THEN|LOOP) *\n`)
)

// findRejectedPatterns names the patterns in a function body that Citus would refuse, or would run on all shards
// instead of one. readers must match the calls of those payonce SQL functions that may read tables.
func findRejectedPatterns(body string, readers *regexp.Regexp) (found []string) {
	for _, statement := range statementEnd.Split(withoutText(body), -1) {
		tables := usesShards.FindAllStringSubmatch(statement, -1)
		if tables == nil {
			continue
		}
		aliases := "-"
		for _, table := range tables {
			aliases = strings.TrimSuffix(aliases+"|"+table[1], "|")
		}
		for pattern, present := range map[string]bool{
			"lock without merchant":  locksRows.MatchString(statement) && !namesMerchant.MatchString(statement),
			"simple CASE in a write": writesShards.MatchString(statement) && simpleCase.MatchString(statement),
			"correlated lock":        strings.Contains(statement, "FOR UPDATE") && strings.Count(statement, "merchant = p_") < len(tables) && len(tables) > 1,
			"no columns":             noColumns.MatchString(statement),
			"recursion":              strings.Contains(statement, "RECURSIVE"),
			"local table":            usesLocal.MatchString(statement) && !strings.Contains(statement, "AS MATERIALIZED"),
			"nested read":            readers.MatchString(statement),
			"row of a shard":         regexp.MustCompile(`(?:=>|SELECT) (?:` + aliases + `)[,) ]`).MatchString(statement),
		} {
			if present {
				found = append(found, pattern)
			}
		}
	}
	return found
}

func TestSQLAvoidsWhatCitusRejects(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	readers := regexp.MustCompile(`\.(?:` + strings.Join(rows(t, conn,
		`SELECT proname::text FROM pg_proc WHERE pronamespace IN `+ourSchemas+` AND prosrc ~ '(FROM|PERFORM|:=|RETURN) (guard|payments)\.'`), "|") + `)\(`)
	const unrouted = "lock without merchant"
	allowed := map[string][]string{
		// In these functions, the offending statements are in branches that do not run on Citus.
		"guard.purge_batch":          {unrouted, unrouted},
		"guard.close_requests":       {unrouted},
		"payments.operator_begun_by": {"recursion"},
		// These functions are meant to change every shard.
		"payments.apply_late_changes": {unrouted},
		"payments.detach_copy":        {unrouted, unrouted, unrouted, unrouted, unrouted, unrouted},
	}
	// Skip the functions that exist only for servers of an earlier release. Those servers are gone before a database
	// is distributed.
	for function, body := range bodies(t, conn, ` AND obj_description(p.oid, 'pg_proc') NOT LIKE 'Of schema version %'`) {
		name, _, _ := strings.Cut(function, "(")
		assert.Equal(t, allowed[name], findRejectedPatterns(body, readers), name)
	}
	// The query below selects functions that Citus compiles on each worker. Each worker also has its own copy of some
	// tables, such as payments.recoveries, but gets them only after the functions are compiled. So the functions must
	// not declare a variable with the row type of such a table.
	for function, body := range bodies(t, conn, ` AND has_function_privilege('payonce_app', p.oid, 'EXECUTE')
		AND ('p_node' = ANY (p.proargnames) OR p.proargnames[1] = 'p_merchant')`) {
		assert.NotRegexp(t, `\bv_\w+ +(payments\.(recoveries|recovery_lists|servers|installation|reference_lookups)|guard\.continuity)\b`, body, function)
	}
	for pattern, body := range map[string]string{
		unrouted:                 "PERFORM 1 FROM payments.outbox AS e FOR UPDATE SKIP LOCKED",
		"simple CASE in a write": "UPDATE payments.orders AS o SET status = CASE o.refunded WHEN 0 THEN v_a END WHERE o.merchant = p_merchant",
		"correlated lock":        "PERFORM (SELECT 1 FROM payments.orders AS o WHERE o.merchant = e.merchant) FROM payments.outbox AS e WHERE e.merchant = p_merchant FOR UPDATE",
		"no columns":             "RETURN EXISTS (SELECT FROM payments.cases)",
		"recursion":              "WITH RECURSIVE s AS (SELECT min(k.scope) FROM guard.idempotency_keys AS k) TABLE s",
		"local table":            "SELECT 1 FROM payments.statement_lines AS l JOIN payments.movements AS m USING (movement_id)",
		"nested read":            "SELECT guard.inspect(m.merchant, m.idempotency_key) FROM payments.movements AS m",
		"row of a shard":         "SELECT payments.blocks_order(p_charge => m) FROM payments.movements AS m",
	} {
		require.Equal(t, []string{pattern}, findRejectedPatterns(body, readers))
	}
}
