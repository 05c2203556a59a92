//go:build slow && unix

package conformance_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

func listNodeTargets() []*target {
	targets := []*target{
		{name: "express5", runtime: "node", trips: promisedTrips},
		{name: "express4", runtime: "node", pooled: true, trips: promisedTrips, env: []string{"EXPRESS=express4"}},
		{name: "express5-legacy", runtime: "node", legacy: true},
	}
	for _, s := range targets {
		s.masksErrors, s.own = true, []scenario{{"Express", true, checkExpress}}
	}
	const express = "node/express"
	return append(targets,
		&target{name: "express-oldest-pg", runtime: express, tutorial: true, env: []string{"EXPRESS=express4.18", "LAYER=pg"}},
		&target{name: "express-knex", runtime: express, tutorial: true, pooled: true, env: []string{"LAYER=knex"}},
		&target{name: "express-drizzle", runtime: express, tutorial: true, env: []string{"LAYER=drizzle"}},
		&target{name: "nestjs-prisma", runtime: "node/nestjs", tutorial: true, own: []scenario{{"package tests", true, checkNodeTests}}},
	)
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

// checkNodeTests runs clients/node/test in the NestJS app's build, which has a generated Prisma client.
func checkNodeTests(t *testing.T, s *target) {
	last := len(s.command) - 1
	tests, err := filepath.Glob(filepath.Dir(s.command[last]) + "/node_modules/payonce/test/*.test.js")
	require.NoError(t, err)
	require.NotEmpty(t, tests)
	for _, file := range tests {
		command := slices.Concat([]string{"env", "DATABASE_URL=" + s.db.URL}, s.command[:last], []string{file})
		_, err = clientapps.Run(t.Context(), t.TempDir(), command...)
		require.NoError(t, err, file)
	}
}

func newNodeProject(t *testing.T) *project {
	p := newProject(t)
	programs, err := clientapps.FindNode(t.Context(), findRoot(t))
	require.NoError(t, err)
	p.env = append(p.env, "PATH="+programs+":"+os.Getenv("PATH"))
	return p
}

// checkNestQuickStart compiles the README's app against the installed archive, with type checks.
func checkNestQuickStart(t *testing.T, p *project) {
	source := p.readBlock("clients/node/README.md", "NestFactory")
	require.LessOrEqual(t, strings.Count(source, " added\n"), 5)
	p.write("nest/app/main.ts", source)
	p.run(`ln -s "$MODULES" nest/node_modules; mkdir nest/app/node_modules; cp -R node_modules/payonce nest/app/node_modules
		cd nest/app; cp "$ROOT/clients/conformance/frameworks/nestjs/tsconfig.json" .; "$MODULES/.bin/tsc"`)
	app, err := clientapps.Start(t.Context(), p.shell("exec node nest/app/main.js"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, r := &target{App: app}, newRequest("/charges").with("X-User", "alice")
	s.expect(t, r, "201", "201 replay")
	s.expect(t, r.with("X-User", "bob"), "201")
}

func TestInstallNode(t *testing.T) {
	t.Parallel()
	p := newNodeProject(t)
	p.run(`echo {} >package.json; npm install express@5.3.0`)
	p.followReadme("node", "main.mjs", p.readBlock("clients/node/README.md", "transaction: pool"), "exec node main.mjs")
	p.run(`cmp node_modules/payonce/LICENSE "$ROOT/LICENSE"`)
	checkNestQuickStart(t, p)
	p.write("once.mjs", p.readBlock("clients/node/README.md", "await once(")+`
		for (const id of ['1', '1']) await handle({ id, order: 'once' })
		console.log((await knex('orders').where({ id: 'once' })).length)
		await knex.destroy()`)
	require.Equal(t, "1", p.run(`ln -s "$MODULES/knex" node_modules/knex; node once.mjs`))
	p.write("pnpm/package.json", "{}")
	p.run(`cd pnpm; "$MODULES/.bin/pnpm" add "git+file://$ORIGIN#path:clients/node"`)
	p.checkScript("pnpm/node_modules/.bin/payonce-guard")
	p.write("migrations/1.js", p.readBlock("docs/sql.md", "// Knex"))
	p.checkRecipe(`NODE_PATH=$MODULES node -e '
		const knex = require("knex")({ client: "pg", connection: process.env.DATABASE_URL })
		knex.migrate.latest().finally(() => knex.destroy())'`)
}

// TestReleasedNode runs one program on the released package and on today's, both on today's SQL.
func TestReleasedNode(t *testing.T) {
	t.Parallel()
	p := newNodeProject(t)
	p.run(`mkdir released today; ln -s "$ROOT/clients/node" today/payonce
		git -C "$ROOT" archive --prefix=payonce/ 4e63e1b:clients/node | tar -x -C released
		NODE_PATH=$MODULES node today/payonce/lib/cli.js install
		psql -c 'CREATE TABLE public.orders (order_id text)' "$DATABASE_URL"`)
	run := func(version, event string) string {
		return p.run(`NODE_PATH=$PWD/` + version + `:$MODULES node "$ROOT/clients/conformance/released/node/program.js" ` + event)
	}
	first := run("released", "1")
	require.Contains(t, first, "/transaction-undefined retry 201 true")
	require.True(t, strings.HasSuffix(first, "\n3 orders"), first)
	require.Contains(t, run("today", "2"), "/options-undefined first 201 true", "the released package's keys replay")
	p.run(`psql -c 'TRUNCATE public.orders, guard.idempotency_keys' "$DATABASE_URL"`)
	require.Equal(t, first, run("today", "1"))
}
