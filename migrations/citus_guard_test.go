//go:build slow && citus

package migrations_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/tests/upgrade"
)

func TestGuardScriptUpgradesOnCitus(t *testing.T) {
	nodes := pgtest.StartCitus(t, nil).Nodes
	conn := (&pgtest.DB{URL: nodes[0].URL()}).Conn(t)
	for i, node := range nodes {
		pgtest.RunScript(t, (&pgtest.DB{URL: node.URL()}).Conn(t), `
			CREATE ROLE payonce_app; CREATE ROLE shop LOGIN PASSWORD 'shop' IN ROLE payonce_app; CREATE EXTENSION citus;
			CREATE ROLE team LOGIN PASSWORD 'team'; GRANT CREATE ON DATABASE postgres TO team;
			INSERT INTO pg_dist_authinfo VALUES (0, 'shop', 'password=shop'), (0, 'team', 'password=team'),
			(0, current_user, 'password=`+conn.Config().Password+"')")
		join := "SELECT citus_add_node"
		if i == 0 {
			join = "SELECT citus_set_coordinator_host"
		}
		_, err := conn.Exec(t.Context(), join+"(split_part($1, ':', 1), split_part($1, ':', 2)::int)", node.Address())
		require.NoError(t, err)
	}
	pgtest.RunScript(t, conn, "SET SESSION AUTHORIZATION team") // The owner is not a superuser.
	var script strings.Builder
	require.NoError(t, guardsql.Print(&script, guardsql.Options{NoTransaction: true}))
	pgtest.RunScript(t, conn, "BEGIN;"+script.String())
	require.Equal(t, []string{"on"}, listTexts(t, conn, "SHOW citus.enable_ddl_propagation"))
	pgtest.RunScript(t, conn, "ROLLBACK")

	commit := upgrade.Releases[len(upgrade.Releases)-1].Commit
	released, err := exec.CommandContext(t.Context(), "git", "show", commit+":clients/guard.sql").Output()
	require.NoError(t, err)
	pgtest.RunScript(t, conn, string(released)+"SET citus.shard_count = 4; SELECT guard.distribute();")
	pgtest.RunScript(t, conn, "SELECT guard.grant_access('shop')") // payonce_app had members before the install.
	pgtest.RunScript(t, conn, "SELECT guard.once('s', 'old');"+script.String()+script.String())
	require.Equal(t, []string{"3"}, listTexts(t, conn, "SELECT count(*)::text FROM pg_dist_partition GROUP BY colocationid"))
	require.Equal(t, []string{"0", "0"}, listTexts(t, conn, `SELECT result FROM run_command_on_workers($$
		SELECT count(*) FROM pg_proc
		 WHERE pronamespace = 'guard'::regnamespace AND has_function_privilege('public', oid, 'EXECUTE')$$)`))

	pgtest.RunScript(t, conn, "SET SESSION AUTHORIZATION shop")
	var ticket string
	require.NoError(t, conn.QueryRow(t.Context(), "CALL guard.start('s', 'k', 'POST /', '', gen_random_uuid(), '{}')").
		Scan(&ticket, nil, nil, nil, nil, nil))
	for query, want := range map[string]string{
		"guard.once('s', 'old')::text":                                                                        "false",
		"ok::text FROM guard.renew_request('s', 'k', '1', 60)":                                                "true",
		"status::text FROM guard.finish('" + ticket + "', 201)":                                               "201",
		"count(*)::text FROM guard.check_installation() WHERE severity = 'error' OR code = 'indexes_missing'": "0",
	} {
		require.Equal(t, []string{want}, listTexts(t, conn, "SELECT "+query))
	}
}
