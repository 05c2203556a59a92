//go:build slow && nightly && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

const (
	nodeReadme = "clients/node/README.md"
	nodeDocs   = "clients/node/docs/"
)

// newLinkedProject returns a project in which payonce is installed from its npm archive. The project also gets symbolic
// links to the dependencies in folder/package.json. folder is relative to the repository's root.
func newLinkedProject(t *testing.T, folder string) *project {
	p := newNodeProject(t)
	p.run(`modules=$("$ROOT/scripts/npm-packages.sh" "$ROOT/` + folder + `" path)
		echo {} >package.json; mkdir -p node_modules/.bin node_modules/payonce
		tar -xzf "$(npm pack --silent "$ROOT/clients/node")" -C node_modules/payonce --strip-components 1
		ln -s "$modules"/* node_modules; ln -s "$modules"/.bin/* ../payonce/lib/cli.js node_modules/.bin
		mv node_modules/.bin/cli.js node_modules/.bin/payonce-guard; chmod +x node_modules/payonce/lib/cli.js`)
	return p
}

// checkMigration tests a migration recipe with three shell scripts. The "up" script applies the migration, and runs
// the migration tool a second time. The "upgrade" script applies a second copy of the migration, as an upgrade would.
// The "down" script must remove the guard's schema.
func (p *project) checkMigration(up, upgrade, down string) {
	p.run(`npx --no payonce-guard install`)
	p.checkRecipe(up + "\n" + upgrade)
	p.run(`npx --no payonce-guard check`)
	p.run(down)
	require.Empty(p.t, p.run(`psql -XAtc "SELECT to_regnamespace('guard')" "$DATABASE_URL"`))
}

// nextMigration is a project's ordinary migration. It records the settings that the guard's script changes as it runs.
const nextMigration = "CREATE TABLE next AS SELECT name, setting = reset_val AS is_restored FROM pg_settings" +
	" WHERE name IN ('search_path', 'lock_timeout', 'check_function_bodies', 'client_min_messages')"

func (p *project) checkNextMigration() {
	require.Equal(p.t, "4", p.run(`psql -XAtc 'SELECT count(*) FROM public.next WHERE is_restored' "$DATABASE_URL"`))
}

func TestNodeKnexRecipe(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.write("migrations/1.js", p.readBlock(nodeDocs+"setup.md", "// Knex"))
	p.write("knexfile.js", `module.exports = {
		development: { client: 'pg', connection: process.env.DATABASE_URL },
		test: { client: 'better-sqlite3', connection: { filename: 'test.db' }, useNullAsDefault: true }
	}`)
	const knex = "node_modules/.bin/knex --env development "
	p.run(`node_modules/.bin/knex --env test migrate:latest; node_modules/.bin/knex --env test migrate:rollback`)
	p.checkMigration(knex+"migrate:latest; "+knex+"migrate:latest",
		`sed 's/^exports.down.*/exports.down = async () => {}/' migrations/1.js >migrations/2.js; `+knex+"migrate:latest", knex+"migrate:rollback --all")

	// The recipe and the project's next migration share one transaction.
	p.write("next.js", `exports.up = (knex) => knex.raw("`+nextMigration+`"); exports.down = async () => {}`)
	p.run(`mv migrations/1.js recipe.js; rm migrations/*
		` + knex + `migrate:make payonce; cp recipe.js migrations/*_payonce.js; sleep 1
		` + knex + `migrate:make next; cp next.js migrations/*_next.js; ` + knex + "migrate:latest")
	p.checkNextMigration()
}

func TestNodeTypeORMRecipe(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"typeorm", "typeorm0.3"} {
		t.Run(name, func(t *testing.T) {
			p := newLinkedProject(t, "tests/packages/conformance")
			p.write("migrations/1.ts", p.readBlock(nodeDocs+"setup.md", "// TypeORM"))
			p.run(`ln -sfn "$MODULES/` + name + `" node_modules/typeorm
				node_modules/.bin/tsc --strict --skipLibCheck --module nodenext --target es2025 --types node migrations/1.ts`)
			for file, options := range map[string]string{"postgres.js": "type: 'postgres', url: process.env.DATABASE_URL", "sqlite.js": "type: 'better-sqlite3', database: 'test.db'"} {
				p.write(file, `module.exports = new (require('typeorm').DataSource)({ migrations: ['migrations/*.js'], `+options+` })`)
			}
			const typeorm = "node node_modules/typeorm/cli.js >/dev/null migration:"
			const up, down = typeorm + "run -d postgres.js\n", typeorm + "revert -d postgres.js\n"
			p.run(typeorm + "run -d sqlite.js; " + typeorm + "revert -d sqlite.js")
			p.checkMigration(up+up, `sed 's/Payonce17/Payonce18/g; s/runner.query(.DROP.*/null/' migrations/1.js >migrations/2.js; `+up, down+down)

			p.write("migrations/3.js", `exports.Next1900000000000 = class Next1900000000000 {
				up = (runner) => runner.query("`+nextMigration+`")
			}`)
			p.run(up)
			p.checkNextMigration()
		})
	}
}

func TestNodePrismaRecipe(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance/migrations/prisma")
	// Pointing the native engines to a dummy keeps Prisma from downloading them. The configuration selects the
	// WebAssembly build.
	p.env = append(p.env, "PRISMA_SCHEMA_ENGINE_BINARY=/bin/false", "PRISMA_QUERY_ENGINE_LIBRARY=/bin/false", "CHECKPOINT_DISABLE=1")
	// Prisma's WebAssembly build runs scripts through the driver adapter, which splits them at every semicolon. This adapter
	// sends them whole, as the native engine does.
	p.write("prisma.config.ts", `import { PrismaPg } from '@prisma/adapter-pg'
		class WholeScripts extends PrismaPg {
			async connect () {
				const adapter = await super.connect()
				return Object.assign(adapter, { executeScript: async (script) => { await adapter.underlyingDriver().query(script) } })
			}
		}
		export default { experimental: { adapter: true }, engine: 'js', adapter: async () => new WholeScripts({ connectionString: process.env.DATABASE_URL }) }`)
	p.write("prisma/schema.prisma", "datasource db {\n  provider = \"postgresql\"\n  url = env(\"DATABASE_URL\")\n}\n")
	recipe := p.readBlock(nodeDocs+"setup.md", "# Prisma")
	const deploy = "npx --no prisma migrate deploy\n"
	const next = `sleep 1; folder=prisma/migrations/$(date -u +%Y%m%d%H%M%S)_next; mkdir "$folder"
		echo "` + nextMigration + `" >"$folder/migration.sql"; `
	p.checkMigration(recipe+deploy+next+deploy, "sleep 1\n"+recipe,
		`mkdir prisma/migrations/9_remove; echo 'DROP SCHEMA guard CASCADE' >prisma/migrations/9_remove/migration.sql; `+deploy)
	p.checkNextMigration()
}

// TestNodeJestRecipe simulates a Jest suite that was written before the guard: it sends no key and has no database.
// Adding the documented setup file must be enough to make it pass.
func TestNodeJestRecipe(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.write("setup.js", p.readBlock(nodeDocs+"setup.md", "useStandIn"))
	p.write("charges.test.js", `
		jest.mock('pg')
		const pool = new (require('pg').Pool)()
		const guard = new (require('payonce').Guard)({ settingsFrom: pool })
		const app = require('express')().post('/', guard.express({ scope: (req) => req.user.id, transaction: pool }), async (req, res) => {
			res.status(201).json((await req.claim.tx.query('INSERT INTO charges DEFAULT VALUES RETURNING id')).rows[0])
		})
		test('creates a charge', async () => {
			pool.query.mockResolvedValue({ rows: [{ id: 7 }] })
			const server = app.listen(0, '127.0.0.1')
			await require('node:events').once(server, 'listening')
			const response = await fetch('http://127.0.0.1:' + server.address().port, { method: 'POST' })
			expect([response.status, await response.text()]).toEqual([201, '{"id":7}'])
			server.close().closeAllConnections()
		})`)
	const jest = "node_modules/.bin/jest --no-cache --watchman=false --testTimeout 120000 --runInBand "
	require.Contains(t, p.run("! "+jest+"2>&1"), "useStandIn() of 'payonce/testing'")
	p.run(jest + "--setupFiles ./setup.js")
}

func TestNodeRouteRecipes(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	source := `const { Guard } = require('payonce')
		const { DATABASE_URL: connectionString, PORT } = process.env
		const pool = new (require('pg').Pool)({ connectionString })
		const [guard, scope, knex] = [new Guard({ settingsFrom: pool }), 'shop', require('knex')]
		const sqlite = knex({ client: 'better-sqlite3', connection: { filename: ':memory:' }, useNullAsDefault: true })
		const express = require('express')
		let edits = 0
		`
	for _, name := range []string{"forGuests", "forSignUp", "forEdits", "guardOnPostgres"} {
		source += p.readBlock(nodeDocs+"express.md", "const "+name)
	}
	p.write("main.js", source+`
		const create = (req, res) => res.sendStatus(201)
		express().use(express.json(), (req, res, next) => { req.session = { basketToken: req.get('X-Basket') }; next() })
			.post('/guests', forGuests, create)
			.post('/users', forSignUp, create)
			.post('/edits', forEdits, (req, res) => pool.query('SELECT').then(() => res.sendStatus(++edits === 1 ? 409 : 201)))
			.post('/sqlite', guardOnPostgres(sqlite, { scope }), create)
			.post('/postgres', guardOnPostgres(knex({ client: 'pg', connection: connectionString }), { scope }), create)
			.listen(PORT, '127.0.0.1')`)
	p.run(`npx --no payonce-guard install`)
	app, err := clientapps.Start(t.Context(), p.shell("exec node main.js"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	s, guest, user := &target{App: app}, newRequest("/guests").with("X-Basket", "first"), newRequest("/users")
	s.expect(t, guest, "201")
	s.expect(t, guest.with("Authorization", "Bearer after-login"), "201 replay")
	s.expect(t, guest.with("X-Basket", "second"), "201")
	s.expect(t, user.withBody(`{"name":"a","password":"1"}`), "201")
	s.expect(t, user.withBody(`{"name":"a","password":"2"}`), "201 replay")
	s.expect(t, user.withBody(`{"name":"b","password":"1"}`), "422 key_reused")
	s.expect(t, newRequest("/edits"), "409", "201", "201 replay")
	s.expect(t, newRequest("/sqlite"), "201", "201")
	s.expect(t, newRequest("/postgres"), "201", "201 replay")
}

// TestNodeJobRecipe runs the payout job of docs/jobs.md in a worker without a web framework. The provider's first
// response is lost.
func TestNodeJobRecipe(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.write("worker.mjs", `import { Guard } from 'payonce'
		const guard = new Guard({ connectionString: process.env.DATABASE_URL, claimTimeout: 60 })
		const sent = []
		const provider = {
			find: async (key) => sent.find((transfer) => transfer.key === key),
			async send (amount, key) { sent.push({ amount, key }); throw new Error('lost') }
		}
		`+p.readBlock(nodeDocs+"jobs.md", "guard.run(")+`
		const report = (amount) => pay({ id: 'p1', amount }).then((r) => r.value.amount + ' ' + r.replayed, (e) => e.name)
		console.log(await report(5), await report(5))
		await guard.once({ scope: 'test', key: '1' }, (tx) => tx.query('UPDATE guard.idempotency_keys SET due_at = now()'))
		await reconcile()
		console.log(await report(5), await report(6))
		console.log(sent.length)`)
	p.run(`rm node_modules/express* node_modules/@nestjs; npx --no payonce-guard install`)
	require.Equal(t, "Error InDoubtError\n5 true MismatchError\n1", p.run(`node worker.mjs`))
}

func TestNodeBrowserRecipes(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.write("main.ts", `
		import { Controller, Module, Post } from '@nestjs/common'
		import { NestFactory } from '@nestjs/core'
		import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger'
		import { Guard } from 'payonce'
		import { Idempotent, addGuardResponses } from 'payonce/nestjs'
		const cors = require('cors')
		@Controller('charges')
		class Charges { @Post() @Idempotent({ scope: 'shop' }) create () { return {} } }
		@Module({ controllers: [Charges], providers: [{ provide: Guard, useValue: new Guard({ connectionString: process.env.DATABASE_URL }) }] })
		class App {}
		NestFactory.create(App).then((app) => {
			const config = new DocumentBuilder().build()
			`+p.readBlock(nodeDocs+"frameworks.md", "addGuardResponses")+p.readBlock(nodeDocs+"express.md", "cors({")+`
			return app.listen(process.env.PORT!, '127.0.0.1')
		})`)
	p.run(`npx --no payonce-guard install; cp "$ROOT/tests/packages/conformance/frameworks/nestjs/tsconfig.json" .; node_modules/.bin/tsc`)
	app, err := clientapps.Start(t.Context(), p.shell("exec node main.js"), createLog(t))
	require.NoError(t, err)
	defer app.Kill()
	require.Contains(t, p.run("curl -s http://"+app.Address+"/docs-json"), "key_reused")
	require.Contains(t, p.run("curl -si -X OPTIONS -H 'Origin: https://shop.example' -H 'Access-Control-Request-Method: POST' "+
		"-H 'Access-Control-Request-Headers: idempotency-key' http://"+app.Address+"/charges"), "Access-Control-Allow-Headers: idempotency-key")
	s, r := &target{App: app}, newRequest("/charges").with("Origin", "https://shop.example")
	s.expect(t, r, "201")
	for summary, sent := range map[string]request{"201 replay": r, "422 key_reused": r.withBody("{}")} {
		require.Equal(t, "Idempotency-Replayed,Retry-After", s.expect(t, sent, summary).header.Get("Access-Control-Expose-Headers"))
	}
}
