//go:build slow && nightly && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const nodeHeldSetup = `const pool = new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL })
	const guard = new (require('payonce').Guard)({ settingsFrom: pool, claimTimeout: 60 })
	const insert = (req) => req.db.query('INSERT INTO orders VALUES ($1)', [req.body.item])
	`

func TestNodeExpressMiddlewareTransaction(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.write("main.js", nodeHeldSetup+`const express = require('express')
		const [app, scope] = [express().use(express.json()), 'shop']
		const createOrder = (req, res) => insert(req).then(() => res.status(201).end())
		async function commitBeforeEnd (req, res, next) {
			const [db, end] = [req.db = await pool.connect(), res.end.bind(res)]
			await db.query('BEGIN')
			res.end = (...args) => db.query('COMMIT').finally(() => db.release())
				.then(() => end(...args), () => { res.status(500); end() })
			next()
		}
		`+p.readBlock(nodeDocs+"express.md", "useGuardTransaction")+`
		app.post('/inside', guard.express({ scope }), commitBeforeEnd, createOrder)
		app.post('/outside', commitBeforeEnd, guard.express({ scope }), createOrder)
		app.listen(process.env.PORT, '127.0.0.1')`)
	p.run(`npx --no payonce-guard install`)
	h := startHeldOrders(p, "exec node main.js")
	h.check("/orders", true)
	h.check("/inside", false)
	h.check("/outside", false)
}

func TestNodeFastifyHookTransaction(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance/frameworks/fastify")
	p.write("main.js", nodeHeldSetup+`const app = require('fastify')()
		const authenticate = async (request) => { request.user = { id: request.headers['x-user'] } }
		async function createOrder (request, reply) {
			await insert(request)
			if (request.headers['x-swallow']) await request.db.query('SELECT 1 / 0').catch(() => {})
			return reply.code(201).send({})
		}
		`+p.readBlock(nodeDocs+"frameworks.md", "function guardRoute")+p.readBlock(nodeDocs+"frameworks.md", "onSend")+`
		app.listen({ port: process.env.PORT, host: '127.0.0.1' })`)
	p.run(`npx --no payonce-guard install`)
	h := startHeldOrders(p, "exec node main.js")
	h.check("/orders", false)
	r := newHeldOrder("/orders").with("X-Swallow", "an error of the database")
	h.requireRetry(r, "500", 0)
	h.requireRetry(r, "409 outcome_unknown", 0)
}

// compileNest type-checks and compiles a NestJS app into main.js.
func (p *project) compileNest(source string) {
	p.write("main.ts", source)
	p.run(`cp "$ROOT/tests/packages/conformance/frameworks/nestjs/tsconfig.json" .; node_modules/.bin/tsc`)
}

func TestNodeNestInterceptorTransaction(t *testing.T) {
	t.Parallel()
	p := newLinkedProject(t, "tests/packages/conformance")
	p.compileNest(`import { Controller, Module, Post, Req, UseInterceptors } from '@nestjs/common'
		import { NestFactory } from '@nestjs/core'
		import { TypeOrmModule } from '@nestjs/typeorm'
		import { DataSource } from 'typeorm'
		import { Guard } from 'payonce'
		import { Idempotent } from 'payonce/nestjs'
		` + p.readBlock(nodeDocs+"frameworks.md", "class TransactionInterceptor") + `
		const insert = (req: any) => req.manager.query('INSERT INTO orders VALUES ($1)', [req.body.item])
		@Controller() @UseInterceptors(TransactionInterceptor)
		class Outer { @Post('outer') @Idempotent({ scope: 'shop' }) create (@Req() req: any) { return insert(req) } }
		@Controller() @Idempotent({ scope: 'shop' })
		class Inner {
			@Post('inner') @UseInterceptors(TransactionInterceptor) create (@Req() req: any) { return insert(req) }
		}
		const url = process.env.DATABASE_URL
		@Module({
			imports: [TypeOrmModule.forRoot({ type: 'postgres', url })], controllers: [Outer, Inner],
			providers: [{ provide: Guard, useValue: new Guard({ connectionString: url, claimTimeout: 60 }) }]
		})
		class App {}
		NestFactory.create(App).then((app) => app.listen(process.env.PORT!, '127.0.0.1'))`)
	p.run(`npx --no payonce-guard install`)
	h := startHeldOrders(p, "exec node main.js")
	h.check("/outer", false)
	h.check("/inner", false)
}

func TestNodeQuickStartsSurviveARestart(t *testing.T) {
	t.Parallel()
	p, server := newLinkedProject(t, "tests/packages/conformance"), startServer(t)
	p.db = server.Empty(t)
	p.write("main.mjs", p.readBlock(nodeReadme, " added\n"))
	p.compileNest(p.readBlock(nodeDocs+"frameworks.md", "NestFactory"))
	p.run("npx --no payonce-guard install; " + p.readBlock(nodeReadme, "CREATE TABLE"))
	apps := map[*target]request{}
	for _, file := range []string{"main.mjs", "main.js"} {
		s, r := p.serve("exec node "+file), newRequest("/charges").with("X-User", "alice").withBody(`{"amount": 5}`)
		s.expect(t, r, "201")
		apps[s] = r
	}
	server.Restart(t)
	for s, r := range apps {
		s.expect(t, r, "201 replay")
		s.expect(t, r.with("X-User", s.Address), "201")
	}
	require.Equal(t, "4", p.run(`psql -XAtc 'SELECT count(*) FROM public.charges' "$DATABASE_URL"`))
}
