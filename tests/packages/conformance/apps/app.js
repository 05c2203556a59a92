'use strict'
// The conformance app in Express. ../README.md describes its routes.

const { gzipSync } = require('node:zlib')
const { DATABASE_URL: connectionString, SCHEMA: schema, EXPRESS = 'express', POOL_SIZE = 10, PROVIDER, PORT } = process.env
const express = require(EXPRESS)
const { Guard, InDoubtError, InProgressError, MismatchError, ResultNotStoredError, UnavailableError } = require('payonce')
const { Pool } = require('pg')

const shop = new Pool({ connectionString, max: Number(POOL_SIZE) }).on('error', () => {}) // the application's own pool
const guard = new Guard({ settingsFrom: shop, schema, claimTimeout: Number(process.env.CLAIM_TIMEOUT ?? 2) })
const knex = require('knex')({ client: 'pg', connection: connectionString })
const app = express().use(require('cors')(), require('compression')())
const lookUp = (req, res, next) => setImmediate(next)
const authenticate = [lookUp, (req, res, next) => {
  req.user = req.get('Authorization')
  return req.user ? next() : res.sendStatus(401)
}]
const forwardErrors = (handler) => (req, res, next) => Promise.resolve(handler(req, res, next)).catch(next)

// Test both middleware orders. With Express 5 the JSON parser runs before the guard, and in the other setups after it.
if (EXPRESS === 'express') app.use(['/charges', '/orders', '/capture', '/unguarded', '/own-transaction', '/one-transaction'], express.json())

function post (path, handler, options = {}, parser = express.json()) {
  const guarded = guard.express({ scope: (req) => req.user, ...options })
  app.post(path, authenticate, guarded, lookUp, parser, forwardErrors(handler))
}

async function callProvider (method, order, key = '') {
  const { status } = await fetch(`http://${PROVIDER}/${order}?${key}`, { method, redirect: 'manual' })
  if (status === 500) throw new Error('the provider failed')
  return status
}

async function charge (req, res, next) {
  const { order_id: order, padding = 0, then } = req.body ?? {}
  if (!order) return res.sendStatus(422)
  const done = req.claim.recovered && await callProvider('GET', order) === 200
  const status = done ? 201 : await callProvider('POST', order, req.claim.downstreamKey)
  if (status === 503) req.claim.release()
  if ([307, 308, 401, 425, 429].includes(status)) return res.sendStatus(status)
  if (status !== 201) throw Object.assign(new Error('declined'), { status })
  if (then === 'head') return res.writeHead(201, 'Created').end(order)
  res.status(201).location(`/${order}`).attachment().cookie('seen', 'yes')
  if (then === 'file') return res.sendFile('app.js', { root: __dirname })
  if (then === 'break') res.write('{')
  else res.json({ order_id: order, padding: '.'.repeat(padding) })
  if (then === 'next') next()
  else if (then) throw new Error('after the response')
}

const insert = (tx, req) => tx.query('INSERT INTO orders VALUES ($1)', [req.body.order_id])
const capture = (req, res) => res.sendStatus(204)

async function createOrder (req, res) {
  await insert(req.claim.tx, req)
  if (req.body.sql) await req.claim.tx.query(req.body.sql)
  await charge(req, res)
}

post('/charges', charge)
post('/recovering', charge, { recovers: true })
post('/waiting', charge, { wait: 60 })
post('/waiting/briefly', charge, { wait: 0.3 })
post('/orders', createOrder, { transaction: shop })
post('/orders/waiting', createOrder, { transaction: shop, wait: 60 })
post('/orders/short-lease', createOrder, { transaction: true, lease: 1 })
post('/orders/durable', createOrder, { transaction: true, durableClaim: true })
post('/held', async (req, res) => {
  await callProvider('POST', req.body.order_id)
  await knex.transaction((tx) => req.claim.hold(tx).then(() => tx('orders').insert({ order_id: req.body.order_id })))
  res.status(201).json(req.body)
}, { recovers: true })
post('/echo', (req, res) => {
  if (req.query.tag === 'gzip') return res.set('Content-Encoding', 'gzip').send(gzipSync(req.body))
  if (req.query.tag) res.set('ETag', req.query.tag.replace('\0', '')) // Node.js itself rejects U+0000
  res.send(Buffer.isBuffer(req.body) ? req.body : Buffer.alloc(0))
}, {}, express.raw({ type: () => true, limit: '2mb' }))
post('/uploads', (req, res) => res.send(req.file.buffer), {}, require('multer')().single('file'))
post('/capture', capture)
post('/unscoped', capture, { scope: () => null })
post('/undefined', capture, { scope: (req) => req.account?.id })

// These routes have no guard middleware. /unguarded is the baseline for /capture, and /own-transaction is the baseline
// for /one-transaction.
const postUnguarded = (path, handler) => app.post(path, authenticate, lookUp, express.json(), forwardErrors(handler))
async function insertInTransaction (req, res) {
  const client = await shop.connect()
  try {
    await client.query('BEGIN')
    await client.query('INSERT INTO orders (order_id) VALUES ($1)', [req.get('Idempotency-Key')])
    await client.query('COMMIT')
  } catch (error) {
    await client.query('ROLLBACK')
    throw error
  } finally {
    client.release()
  }
  res.sendStatus(204)
}
postUnguarded('/unguarded', capture)
postUnguarded('/own-transaction', insertInTransaction)
post('/one-transaction', insertInTransaction, { transaction: shop })

async function doJob (claim, { order_id: order, then, transaction }) {
  if (transaction) await claim.tx.query('INSERT INTO orders VALUES ($1)', [order])
  if (await callProvider('POST', order, claim.downstreamKey) === 503) {
    claim.release()
    throw new Error('the provider is unavailable')
  }
  if (then === 'large') return '.'.repeat(2 << 20)
  if (then === 'unserializable') return new Map([['order', order]])
  if (then === 'abandon') claim.abandon()
  return then === 'nothing' ? undefined : { order, recovered: claim.recovered }
}

postUnguarded('/jobs', async ({ body: job }, res) => {
  const toSeconds = (ms) => ms ? ms / 1000 : undefined
  const options = { recovers: job.recovers, transaction: job.transaction && shop, lease: toSeconds(job.lease_ms), wait: toSeconds(job.wait_ms) }
  let started = false
  try {
    const { value, replayed } = await guard.run(job.scope, job.key, job.then === 'bad_arguments' ? { amount: NaN } : job.arguments ?? null, (claim) => {
      started = true
      return doJob(claim, job)
    }, options)
    res.json({ outcome: replayed ? 'replayed' : 'ran', value })
  } catch (error) {
    const outcomes = { in_progress: InProgressError, unavailable: UnavailableError, in_doubt: InDoubtError, mismatch: MismatchError, result_not_stored: ResultNotStoredError }
    const isInvalid = !started && (error instanceof TypeError || error instanceof RangeError)
    const outcome = Object.keys(outcomes).find((name) => error instanceof outcomes[name]) ?? (isInvalid ? 'invalid' : 'error')
    res.json({ outcome, retry_after_ms: (error.retryAfter ?? 0) * 1000 })
  }
})

app.post('/messages', express.json(), forwardErrors(async (req, res) => {
  await guard.once({ scope: 'queue', key: req.body.order_id }, (tx) => insert(tx, req).then(() => callProvider('POST', req.body.order_id)))
  res.sendStatus(204)
}))
app.use((req, res) => res.sendStatus(404))
app.use((error, req, res, next) => res.headersSent ? next(error) : res.status(error.status ?? 500).json({ error: error.message }))
app.listen(Number(PORT), '127.0.0.1')
