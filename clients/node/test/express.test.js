'use strict'
// Tests Express routes together with the middleware that applications put around the guard.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const express = require('express')
const { Pool } = require('pg')
const { Guard } = require('..')
const { admin, captureLog, connectionString, countRows, createGate, createKey, guard, serve } = require('./support')

const scope = 'shop'
const INSERT = 'INSERT INTO purchases (order_id) VALUES ($1)'
const create = (req, res) => res.sendStatus(201)

test("an error handler's 200 is not stored, whatever classify says", async (t) => {
  const countLines = captureLog(t)
  for (const classify of [undefined, () => 'success']) {
    const send = await serve(t, guard.express({ scope, classify }), () => { throw Object.assign(new Error('failed'), { status: 200 }) })
    const key = createKey()
    assert.deepEqual([await send(key), await send(key)], ['200', '409 outcome_unknown'])
  }
  assert.equal(countLines(/looks like a success/), 2)
})

test('classify decides what a retry gets', async (t) => {
  const classify = async ({ status, headers, body }) => {
    assert.deepEqual([status, headers['x-kind']], [200, 'envelope'])
    return JSON.parse(body).result.at(0)
  }
  const send = await serve(t, express.json(), guard.express({ scope, classify }), (req, res) => res.set('X-Kind', 'envelope').json(req.body))
  const doubt = '409 outcome_unknown'
  for (const [result, retry] of [[[], '200 replay'], [['failure'], '200 replay'], [['no_effect'], '200'], [['unknown'], doubt], [['typo'], doubt], [null, doubt]]) {
    const key = createKey()
    assert.deepEqual([await send(key, { body: { result } }), await send(key, { body: { result } })], ['200', retry], String(result))
  }
})

test('abandon outranks release', async (t) => {
  const send = await serve(t, guard.express({ scope }), (req, res) => {
    req.claim.abandon()
    req.claim.release()
    res.sendStatus(200)
  })
  const key = createKey()
  assert.deepEqual([await send(key), await send(key)], ['200', '409 outcome_unknown'])
})

test('a key from the body must be exact, and the body must be parsed', async (t) => {
  const key = (req) => req.body?.id
  const send = await serve(t, express.json(), guard.express({ scope: createKey(), key }), create)
  const sendID = (id) => send('ignored', { body: { id } })
  assert.deepEqual([await sendID(7), await sendID(7), await sendID('"a"'), await sendID('a')], ['201', '201 replay', '201', '201'])
  for (const id of [undefined, null, '']) assert.equal(await sendID(id), '400 idempotency_key_missing')
  for (const id of [{}, ['a'], true, 2 ** 53, 1.5, 'a\0', 'k'.repeat(256)]) assert.equal(await sendID(id), '400 idempotency_key_invalid')

  const sendEarly = await serve(t, guard.express({ scope, key, optional: true }), express.json(), create)
  assert.equal(await sendEarly(null, { body: { id: 1 } }), '500')
  const sendHeader = await serve(t, guard.express({ scope, key: (req) => req.get('Idempotency-Key') }), express.json(), (req, res) => res.sendStatus(req.body.status))
  assert.equal(await sendHeader(createKey(), { body: { status: 202 } }), '202')
})

test("a timeout's 503 does not let a retry run beside the handler", async (t) => {
  const [finish, key] = [createGate(), createKey()]
  t.after(finish.open)
  let runs = 0
  const send = await serve(t, require('connect-timeout')('1h'), guard.express({ scope, recovers: true, lease: 3600 }), async (req) => {
    runs++
    req.emit('timeout', 3600000)
    await finish
  })
  assert.deepEqual([await send(key), await send(key, { retry: false }), runs], ['503', '409 key_in_progress', 1])
})

test('stored cookies and repeated headers replay as they were sent', async (t) => {
  for (const store of [['Set-Cookie'], ['set-cookie'], 'Set-Cookie']) {
    let visits = 0
    const visit = (req, res, next) => { if (visits++) res.cookie('visit', 'again'); next() }
    const send = await serve(t, visit, guard.express({ scope, store }), (req, res) => {
      res.cookie('guest', 'a,b', { expires: new Date('2099-10-21') }).cookie('cart', '1', { maxAge: 1000, httpOnly: true })
      res.links({ next: '/2', last: '/9' }).attachment('a,b.txt').sendStatus(201)
    })
    const key = createKey()
    await send(key)
    const first = send.last.headers
    assert.deepEqual([await send(key), first.getSetCookie().length], ['201 replay', 2])
    assert.deepEqual(send.last.headers.getSetCookie(), ['visit=again; Path=/', ...first.getSetCookie()])
    for (const name of ['Link', 'Content-Disposition']) assert.equal(send.last.headers.get(name), first.get(name))
  }
})

test('serverless-http supplies the key and the body', async () => {
  const patient = new Guard({ connectionString, claimTimeout: 60 })
  const app = express().post('/', patient.express({ scope }), (req, res) => res.status(201).send(createKey()))
  const [handle, key] = [require('serverless-http')(app), createKey()]
  const send = (body) => handle({ httpMethod: 'POST', path: '/', headers: { 'Idempotency-Key': key }, body }, {})
  const [first, second, changed] = [await send('1'), await send('1'), await send('2')]
  assert.deepEqual([first.statusCode, second.body, second.headers['idempotency-replayed'], changed.statusCode], [201, first.body, 'true', 422])
})

test('earlier middleware can supply the key', async (t) => {
  const key = createKey()
  const send = await serve(t, (req, res, next) => { req.headers['idempotency-key'] = key; next() }, guard.express({ scope }), create)
  assert.deepEqual([await send(null), await send('other')], ['201', '201 replay'])
})

test('a full pool for claims is reported as such', async (t) => {
  const pool = new Pool({ connectionString, max: 1 })
  t.after(() => pool.end())
  const [send, client, key] = [await serve(t, new Guard({ pool }).express({ scope }), create), await pool.connect(), createKey()]
  assert.equal(await send(key, { retry: false }), '503 server_busy')
  client.release()
  assert.equal(await send(key), '201')
})

test('one connection can serve the guard and the handler, also after DISCARD ALL', async (t) => {
  const pool = new Pool({ connectionString, max: 1 })
  t.after(() => pool.end())
  const send = await serve(t, new Guard({ pool }).express({ scope, transaction: pool }), (req, res) => pool.query(INSERT, [req.claim.key]).then(() => create(req, res)))
  for (const key of [createKey(), createKey()]) {
    assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
    await pool.query('DISCARD ALL')
  }
})

test('an upload parser and callbacks stay in the transaction', async (t) => {
  const pool = new Pool({ connectionString })
  t.after(() => pool.end())
  const send = await serve(t, guard.express({ scope, transaction: pool }), require('multer')().single('file'), (req, res) => {
    pool.query(INSERT, [req.claim.key], () => pool.query(INSERT, [req.claim.key], (error) => res.sendStatus(error ? 500 : 402)))
  })
  const [body, key] = [new FormData(), createKey()]
  body.set('file', new Blob([Buffer.alloc(500000)]))
  assert.deepEqual([await send(key, { body }), await countRows(key)], ['402', 0])
})

test('a lost connection fails the request, and the retry runs it', async (t) => {
  const pool = new Pool({ connectionString })
  t.after(() => pool.end())
  let runs = 0
  const send = await serve(t, guard.express({ scope, transaction: pool }), async (req, res) => {
    const { rows } = await pool.query(`${INSERT} RETURNING pg_backend_pid() AS pid`, [req.claim.key])
    if (++runs === 1) await admin.query('SELECT pg_terminate_backend($1, 60000)', [rows[0].pid])
    create(req, res)
  })
  const key = createKey()
  assert.deepEqual([await send(key), await send(key), await countRows(key)], ['500 internal_error', '201', 1])
})

test('a 401, 425 or 429 leaves the key in doubt, unless the program says that it did nothing', async (t) => {
  captureLog(t)
  for (const status of [401, 425, 429]) {
    const fail = () => { throw Object.assign(new Error('the mail service refused'), { status }) }
    const release = (req, res, next) => next(req.claim.release())
    for (const [retry, options, ...handlers] of [
      ['409 outcome_unknown', {}, fail],
      [`${status}`, {}, release, fail],
      [`${status}`, { classify: () => 'no_effect' }, fail],
      ['409 outcome_unknown', {}, (req, res) => res.sendStatus(status)]
    ]) {
      const [send, key] = [await serve(t, guard.express({ scope, ...options }), ...handlers), createKey()]
      assert.deepEqual([await send(key), await send(key)], [`${status}`, retry])
    }
  }
})
