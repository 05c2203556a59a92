package guard_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestArgumentsAtAndPastTheirLimits(t *testing.T) {
	t.Parallel()
	type parameter struct {
		least, most, code string
		refused           []string
	}
	var (
		scope = parameter{"'s'", "repeat('🔑', 255)", pgtest.InvalidScope, []string{"NULL", "''", "repeat('s', 256)"}}
		key   = parameter{"'k'", "repeat('鍵', 255)", pgtest.InvalidKey, []string{"NULL", "''", "repeat('k', 256)"}}
		path  = parameter{
			"'/'", "repeat('é', 2048)", pgtest.InvalidRequestPath,
			[]string{"NULL", "''", "repeat('p', 2049)"},
		}
		hash = parameter{
			"sha256('')", "sha256('')", pgtest.InvalidRequestHash,
			[]string{"NULL", "substr(sha256(''), 2)", `sha256('') || '\x00'`},
		}
		lease = parameter{
			"'1 microsecond'", "'1 day'", pgtest.InvalidLease,
			[]string{"NULL", "'0'", "'-1 second'", "'1 day 1 microsecond'"},
		}
		ttl = parameter{
			"'1 microsecond'", "'3650 days'", pgtest.InvalidTTL,
			[]string{"NULL", "'23:59:59.999'", "'3650 days 1 microsecond'", "'121 months'"},
		}
		fence   = parameter{"-1", "0", "IK007", []string{"NULL"}}
		status  = parameter{"100", "599", pgtest.InvalidStatus, []string{"NULL", "99", "600"}}
		headers = parameter{"NULL", "'{}'", "IK009", []string{"'[]'", `'"text"'`, "'null'"}}
		body    = parameter{least: "NULL", most: "'body'"}
	)
	cases := map[string][]step{}
	for function, c := range map[string]struct {
		parameters []parameter
		want       string
	}{
		"words(guard.claim(?))":    {[]parameter{scope, key, path, hash, lease, ttl}, "claimed fence"},
		"words(guard.complete(?))": {[]parameter{scope, key, fence, status, headers, body}, "gone"},
		"guard.check_claim(?)":     {[]parameter{scope, key, path, hash, lease, ttl}, ""},
		"guard.check_holder(?)":    {[]parameter{scope, key, fence}, ""},
		"guard.abandon(?)":         {[]parameter{scope, key, fence}, "f"},
		"guard.hold(?)":            {[]parameter{scope, key, fence}, "f"},
		"guard.release(?)":         {[]parameter{scope, key, fence}, "f"},
		"guard.extend(?)":          {[]parameter{scope, key, fence, lease}, "f"},
	} {
		add := func(arguments []string, want string) {
			cases[function] = append(cases[function], step{strings.Replace(function, "?", strings.Join(arguments, ", "), 1), want})
		}
		var least, most []string
		for _, p := range c.parameters {
			least, most = append(least, p.least), append(most, p.most)
		}
		add(least, c.want)
		add(most, c.want)
		for i, p := range c.parameters {
			for _, value := range p.refused {
				add(slices.Replace(slices.Clone(most), i, i+1, value), p.code)
			}
		}
	}
	for _, arguments := range []string{
		"p_batch => NULL", "p_batch => 0", "p_batch => -1", "p_batch => 100001", "p_max_batches => 0", "p_max_batches => -1",
		"p_in_doubt_grace => NULL", "p_in_doubt_grace => '-1 second'", "p_share => 0", "p_share => -0.1", "p_share => 1.1", "p_share => 'NaN'",
	} {
		cases["purge"] = append(cases["purge"], step{"CALL guard.purge(" + arguments + ")", "IK011"})
	}
	cases["other functions"] = []step{
		{"guard.open_request('', 'k', '/', sha256(''))", "IK001"},
		{"guard.open_request('s', repeat('k', 256), '/', sha256(''))", "IK002"},
		{"guard.open_request('s', 'k', NULL, sha256(''))", "IK003"},
		{"guard.open_request('s', 'k', '/', 'short')", "IK004"},
		{"guard.open_request('s', 'k', '/', sha256(''), p_lease_seconds => 0)", "IK005"},
		{"guard.open_request('s', 'k', '/', sha256(''), p_ttl_seconds => 4e8)", "IK006"},
		{"guard.open_request('s', 'k', '/', sha256(''), p_ttl_seconds => NULL)", "IK006"},
		{"guard.open_request('s', 'k', '/', sha256(''), p_token => 'short')", "IK017"},
		{"guard.cancel_request('s', 'k', NULL)", "IK017"},
		{"guard.record_commit('s', 'k', NULL)", "IK007"},
		{"close_key('k', 1, 201, 'fine', 'none')", "IK018"},
		{"close_key('k', 1, 201, 'success', 'closed')", "IK016"},
		{"respond('k', 1, 201, 'closed')", "IK016"},
		{"guard.once(NULL, 'k')", "IK001"},
		{"guard.once('s', '')", "IK002"},
		{"guard.once('s', 'k', '0')", "IK006"},
		{"guard.once('s', 'k', NULL)", "IK006"},
		{"guard.operator_forget('s', NULL, 'ann', 'why')", "IK002"},
		{"guard.operator_forget('s', 'k', 'ann', 'why', true)", "IK014"},
		{"guard.operator_forget('s', 'k', 'ann', ' ')", "IK014"},
		{"guard.operator_list(p_state => 'lost')", "IK014"},
		{"guard.operator_list(p_limit => 0)", "IK014"},
		{"guard.operator_take('s', 'k', 'delete', 'ann', 'why')", "IK014"},
		{"guard.operator_take('s', 'k', 'release', ' ', 'why')", "IK014"},
		{"guard.operator_take('s', 'k', 'release', 'ann', '')", "IK014"},
		{"guard.operator_take('s', '', 'release', 'ann', 'why')", "IK002"},
		{"guard.require_version(guard.version() + 1)", "42883"},
	}
	runSteps(t, cases)
}

// A purge commits, so these steps cannot run in a transaction.
func TestPurgeFollowsItsArguments(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, stepHelpers)
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		run(t, conn, "SET default_transaction_isolation = '"+level+"'")
		for _, s := range []step{
			{"claim(k::text) FROM generate_series(1, 50) AS k", ""},
			elapse("31 days 1 hour"),
			{"CALL guard.purge(p_in_doubt_grace => '32 days')", ""},
			{"CALL guard.purge(p_batch => 4, p_max_batches => 3)", ""},
			{"count(*)" + fromKeys, "38"},
			{"CALL guard.purge(4)", ""},
			{"count(*)" + fromKeys, "0"},
			{"CALL guard.purge(p_batch => 1, p_max_batches => 1, p_in_doubt_grace => '0', p_share => 0.001)", ""},
			{"CALL guard.purge(p_batch => 100000, p_max_batches => NULL, p_share => 1)", ""},
		} {
			s.check(t, conn)
		}
		require.Equal(t, []string{level}, rows(t, conn, "SHOW transaction_isolation"))
	}
}
