'use strict'
// The app of late_commit_test.go. FRAMEWORK selects where the middleware commits: in Express's res.end, in Fastify's
// onSend hook, or in an interceptor of NestJS.

const { Guard } = require('payonce')
const { Pool } = require('pg')

const { DATABASE_URL: connectionString, FRAMEWORK, PORT, PROVIDER } = process.env
const pool = new Pool({ connectionString })
const guard = new Guard({ settingsFrom: pool, claimTimeout: Number(process.env.CLAIM_TIMEOUT) })
const ROUTES = Object.entries({
  late: { scope: 'shop' },
  'late-recovers': { scope: 'shop', recovers: true },
  'late-joined': { scope: 'shop', recovers: true, transaction: pool }
})

/**
 * Returns the status in the header Rejection, if that header begins with the word.
 * @type {(req: import('node:http').IncomingMessage, word: string) => number | undefined}
 */
function readRejection ({ headers }, word) {
  const [given, status] = headers.rejection?.split(' ') ?? []
  return given === word ? Number(status) : undefined
}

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

/** @type {(statusCode: number) => Error} */
const createUpstreamError = (statusCode) => Object.assign(new Error('the mail service refused'), { statusCode })

/**
 * Charges and inserts the order. It returns a status if the request is rejected.
 * @param {import('node:http').IncomingMessage} req @param {string} order
 * @returns {Promise<number | undefined>}
 */
async function buy (req, order, createError = createUpstreamError) {
  const { claim } = req
  if (readRejection(req, 'release')) {
    claim.release()
    return readRejection(req, 'release')
  }
  const url = `http://${PROVIDER}/${order}`
  if (!claim.recovered || (await fetch(url)).status === 404) await fetch(url, { method: 'POST' })
  await (req.url === '/late-joined' ? claim.tx : req.db).query('INSERT INTO orders VALUES ($1)', [order])
  if (readRejection(req, 'throw')) throw createError(readRejection(req, 'throw'))
  return readRejection(req, 'respond')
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
    const limit = (req, res, next) => readRejection(req, 'limit') ? res.sendStatus(readRejection(req, 'limit')) : next()
    app.post(`/${name}`, limit, guard.express(options), async (req, res) => {
      const rejection = await buy(req, req.body.order_id)
      if (rejection) return res.sendStatus(rejection)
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
    const limit = async ({ raw }) => {
      if (readRejection(raw, 'limit')) throw createUpstreamError(readRejection(raw, 'limit'))
    }
    const preHandler = [limit, guarded, (request) => begin(request.raw)]
    app.post(`/${name}`, { preHandler }, async ({ raw, body }, reply) => {
      const rejection = await buy(raw, body.order_id)
      if (rejection) return reply.code(rejection).send({})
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
        const rejection = await buy(req, req.body.order_id, (status) => new HttpException('later', status))
        if (rejection) req.res.status(rejection)
        else if (req.body.redirect) req.res.status(req.body.redirect).location('/thanks')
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
  app.useGlobalGuards({
    canActivate (context) {
      const status = readRejection(context.switchToHttp().getRequest(), 'limit')
      if (status) throw new HttpException('later', status)
      return true
    }
  })
  app.useGlobalInterceptors({
    intercept: (context, next) => defer(async () => {
      const req = context.switchToHttp().getRequest()
      await begin(req)
      const result = await lastValueFrom(next.handle()).catch(async (error) => {
        await commit(req, 500)
        throw error
      })
      const status = await commit(req, req.res.statusCode)
      if (status) throw new HttpException('the commit failed', status)
      return result
    })
  })
  await app.listen(Number(PORT), '127.0.0.1')
}

({ express: serveExpress, fastify: serveFastify, nestjs: serveNest })[FRAMEWORK]()
