'use strict'
// The app of late_commit_test.go. FRAMEWORK selects where the middleware commits: in Express's res.end, in Fastify's
// onSend hook, or in an interceptor of NestJS.

const { Guard } = require('payonce')
const { Pool } = require('pg')

const { DATABASE_URL: connectionString, FRAMEWORK, PORT, PROVIDER } = process.env
const pool = new Pool({ connectionString })
const guard = new Guard({ settingsFrom: pool, claimTimeout: Number(process.env.CLAIM_TIMEOUT) })
const ROUTES = Object.entries({ late: { scope: 'shop' }, 'late-recovers': { scope: 'shop', recovers: true } })

/** @param {import('node:http').IncomingMessage} req */
async function begin (req) {
  req.db = await pool.connect()
  await req.db.query('BEGIN')
}

/**
 * Ends the request's transaction. If the commit fails, it throws or returns the status to respond with.
 * @type {(req: import('node:http').IncomingMessage, status: number) => Promise<number | undefined>}
 */
async function commit (req, status) {
  const { db, headers: { 'on-failure': failure } } = req
  req.db = undefined
  try {
    await db?.query(status < 400 ? 'COMMIT' : 'ROLLBACK')
  } catch (error) {
    if (failure === 'raise') throw error
    return Number(failure)
  } finally {
    db?.release()
  }
}

/** @type {(req: import('node:http').IncomingMessage, order: string) => Promise<void>} */
async function buy ({ claim, db }, order) {
  const url = `http://${PROVIDER}/${order}`
  if (!claim.recovered || (await fetch(url)).status === 404) await fetch(url, { method: 'POST' })
  await db.query('INSERT INTO orders VALUES ($1)', [order])
}

function serveExpress () {
  const express = require('express')
  const app = express().use(require('compression')(), express.json(), async (req, res, next) => {
    const { end } = res
    res.end = (...args) => {
      res.end = end
      commit(req, res.statusCode).then((status) => status ? res.sendStatus(status) : res.end(...args), next)
      return res
    }
    await begin(req)
    next()
  })
  for (const [name, options] of ROUTES) {
    app.post(`/${name}`, guard.express(options), async (req, res) => {
      await buy(req, req.body.order_id)
      return req.body.redirect ? res.redirect(req.body.redirect, '/thanks') : res.status(201).json(req.body)
    })
  }
  app.listen(Number(PORT), '127.0.0.1')
}

function serveFastify () {
  const app = require('fastify')().addHook('onSend', async (request, reply) => {
    reply.code(await commit(request.raw, reply.statusCode) ?? reply.statusCode)
  })
  for (const [name, options] of ROUTES) {
    const middleware = guard.express(options)
    const guarded = ({ raw, originalUrl, body }, reply, done) => {
      middleware(Object.assign(raw, { originalUrl, body }), reply.raw, done)
    }
    app.post(`/${name}`, { preHandler: [guarded, (request) => begin(request.raw)] }, async ({ raw, body }, reply) => {
      await buy(raw, body.order_id)
      return body.redirect ? reply.redirect('/thanks', body.redirect) : reply.code(201).send(body)
    })
  }
  app.listen({ port: Number(PORT), host: '127.0.0.1' })
}

async function serveNest () {
  const { Controller, HttpException, Module, Post, Req } = require('@nestjs/common')
  const { NestFactory } = require('@nestjs/core')
  const { Idempotent } = require('payonce/nestjs')
  const { defer, lastValueFrom } = require('rxjs')
  const controllers = ROUTES.map(([name, options]) => {
    class Orders {
      async create (req) {
        await buy(req, req.body.order_id)
        if (req.body.redirect) req.res.status(req.body.redirect).location('/thanks')
        return req.body
      }
    }
    const { prototype } = Orders
    Req()(prototype, 'create', 0)
    const descriptor = Object.getOwnPropertyDescriptor(prototype, 'create')
    Reflect.decorate([Post(), Idempotent(options)], prototype, 'create', descriptor)
    return Reflect.decorate([Controller(name)], Orders)
  })
  const root = Reflect.decorate([Module({ controllers, providers: [{ provide: Guard, useValue: guard }] })], class {})
  const app = await NestFactory.create(root, { logger: ['error'] })
  app.useGlobalInterceptors({
    intercept: (context, next) => defer(async () => {
      const req = context.switchToHttp().getRequest()
      await begin(req)
      const result = await lastValueFrom(next.handle())
      const status = await commit(req, req.res.statusCode)
      if (status) throw new HttpException('the commit failed', status)
      return result
    })
  })
  await app.listen(Number(PORT), '127.0.0.1')
}

({ express: serveExpress, fastify: serveFastify, nestjs: serveNest })[FRAMEWORK]()
