//go:build slow && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func listNodeTargets() []*target {
	targets := []*target{
		{name: "express5", runtime: "node"},
		{name: "express4", runtime: "node", pooled: true, env: []string{"EXPRESS=express4"}},
		{name: "express5-legacy", runtime: "node", legacy: true},
	}
	for _, s := range targets {
		s.masksErrors, s.own = true, []scenario{{"Express", true, checkExpress}}
	}
	return targets
}

func checkExpress(t *testing.T, s *target) {
	s.expect(t, newRequest("/undefined"), "400 scope_missing")
	for _, then := range []string{`"then":"next"`, `"then":"head"`} {
		r := newRequest("/charges", then)
		for _, summary := range []string{"201", "201 replay"} {
			got := s.expect(t, r, summary)
			require.Contains(t, got.body, r.id)
			require.Empty(t, got.header.Get("0"))
		}
	}
	require.Equal(t, readFile(t, "apps/app.js"), disconnectAndRetry(t, s, newRequest("/charges", `"then":"file"`)).body)
}

func TestInstallNode(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run(`echo {} >package.json; npm install express@5.3.0`)
	p.followReadme("node", "main.mjs", p.readBlock("docs/middleware.md", "transaction: true"), "exec node main.mjs")
	p.run(`test -f node_modules/payonce/lib/types.d.ts; NODE_PATH=$MODULES node "$ROOT/clients/node/test/api.test.js"`)
	p.write("pnpm/package.json", "{}")
	p.run(`cd pnpm; "$MODULES/.bin/pnpm" add "git+file://$ORIGIN#path:clients/node"`)
	p.checkScript("pnpm/node_modules/.bin/payonce-guard")
	p.write("migrations/1.js", p.readBlock("docs/sql.md", "// Knex"))
	p.checkRecipe(`NODE_PATH=$MODULES node -e '
		const knex = require("knex")({ client: "pg", connection: process.env.DATABASE_URL })
		knex.migrate.latest().finally(() => knex.destroy())'`)
}
