'use strict'
// Tests Guard.run and the `wait` option in cases that the conformance suite's shared scenarios do not cover.

const assert = require('node:assert/strict')
const { createHash } = require('node:crypto')
const { EventEmitter } = require('node:events')
const { describe, test } = require('node:test')
const express = require('express')
const { Guard, InDoubtError, InProgressError, MismatchError, ResultNotStoredError, RunError, UnavailableError, outsideTransaction } = require('..')
const { useStandIn } = require('../lib/testing')
const { layers } = require('./layers')
const { admin, captureLog, connectionString, countKeys, countRows, createGate, createKey, createName, guard: sharedGuard, serve, setEnvironment, waitUntil } = require('./support')

const guard = new Guard({ settingsFrom: admin, claimTimeout: 60 })
const never = () => assert.fail('the function ran')
const readKey = async (key) => (await admin.query('SELECT *, expires_at - completed_at AS ttl FROM guard.idempotency_keys WHERE key = $1', [key])).rows[0]

/** Starts a job and leaves it running. Returns finish(step), which makes the job run `step` and end with its result. */
async function startJob (key, options, owner = guard) {
  const [started, finished] = [createGate(), createGate()]
  const running = owner.run('jobs', key, null, (claim) => started.open() ?? finished.then((step) => step(claim)), options)
  await started
  return (step) => finished.open(step) ?? running
}

/** Returns a guard, and a function that counts the connections that it has taken. */
function createCountingGuard (t, options) {
  const pool = layers.pg.open(1)
  t.after(() => pool.end())
  let claims = 0
  pool.on('acquire', () => claims++)
  return [new Guard({ pool, claimTimeout: 60, ...options }), () => claims]
}

test('a result is stored in the form that all languages share, and every caller gets it decoded', async () => {
  const [key, at] = [`${createKey()}-é😀`, new Date(0)]
  const value = { z: at.toJSON(), a: [1] }
  assert.deepEqual(await guard.run(['acme', 7], key, { b: 2n ** 64n, a: at }, () => ({ z: at, a: [1], b: undefined })), { value, replayed: false })
  assert.deepEqual(await guard.run(['acme', 7], key, { a: at.toJSON(), b: 2n ** 64n }, never), { value, replayed: true })
  await assert.rejects(guard.run(['acme', 7], key, { a: at, b: 2n ** 64n + 1n }, never), MismatchError)
  const row = await readKey(key)
  const hash = createHash('sha256').update('{"a":"1970-01-01T00:00:00.000Z","b":18446744073709551616}').digest()
  assert.deepEqual([row.scope, row.request_path, row.request_hash, row.response_status, row.response_headers, String(row.response_body), row.ttl.days],
    ['["acme","7"]', 'RUN', hash, 200, { 'Content-Type': 'application/json' }, JSON.stringify(value), 1095])
})

test('bad input is refused before anything is claimed', async () => {
  const key = createKey()
  const circular = {}
  circular.self = circular
  class Money {
    #cents = 5
    get cents () { return this.#cents }
  }
  const valid = ['jobs', key, null, never, {}]
  const invalid = [
    ['', [], ['acme', undefined], 's'.repeat(256), 'a\0', () => 'jobs'],
    ['', 7, undefined, 'k'.repeat(256), 'a\0', '\ud800'],
    [undefined, NaN, [Infinity], { amount: undefined }, Array(1), new Map(), new Money(), new Date(NaN), { [Symbol('a')]: 1 }, { never }, circular],
    [undefined, Promise.resolve(), function * () {}, async function * () {}],
    [null, 5, { recover: true }, { recovers: 'false' }, { lease: 0 }, { lease: '5' }, { ttl: 1 }, { limit: -1 }, { wait: -1 }, { wait: NaN }, { signal: {} }, { transaction: 'db' }, { transaction: {} }, { transaction: () => admin }]
  ]
  for (const [position, values] of invalid.entries()) {
    for (const value of values) await assert.rejects(guard.run(...valid.with(position, value)), (error) => error instanceof TypeError || error instanceof RangeError)
  }
  await assert.rejects(guard.run('jobs', key, { payout: { amount: undefined } }, never), /args\.payout\.amount is undefined/)
  assert.equal(await countKeys(key), 0)
  assert.equal((await guard.run(key, '😀'.repeat(255), Object.create(null), () => {})).value, null)
  assert.throws(() => new Guard({ connectionString, maxWaiters: -1 }), RangeError)
  assert.throws(() => guard.express({ scope: 'shop', wait: '5s' }), RangeError)
})

test('a result that JSON would lose, or that cannot be read, reaches only its first caller', async (t) => {
  const count = captureLog(t)
  for (const result of [NaN, { ids: new Set([1]) }, 1n, never, 'x'.repeat(99)]) {
    const key = createKey()
    const first = await guard.run('jobs', key, null, () => result, { limit: 100 })
    assert.deepEqual([first, count(new RegExp(`NotStored.*${key}`))], [{ value: result, replayed: false }, 1])
    await assert.rejects(guard.run('jobs', key, null, never, { limit: 100 }), { name: 'ResultNotStoredError', message: /too large/ })
  }
  const key = createKey()
  await guard.run('jobs', key, null, () => 'x'.repeat(98), { limit: 100 })
  const resolve = (status, body) => admin.query('UPDATE guard.idempotency_keys SET response_status = $2, response_body = $3 WHERE key = $1', [key, status, body])
    .then(() => guard.run('jobs', key, null, never))
  await assert.rejects(resolve(200, '{'), ResultNotStoredError)
  await assert.rejects(resolve(402, '{}'), { name: 'ResultNotStoredError', message: /status 402/ })
  assert.deepEqual(await resolve(201, '7'), { value: 7, replayed: true })
})

test('whatever the function throws reaches the caller, and a release stores nothing', async () => {
  for (const thrown of [undefined, new InProgressError(1)]) {
    const key = createKey()
    await assert.rejects(guard.run('jobs', key, null, () => { throw thrown }), (error) => error === thrown)
    await assert.rejects(guard.run('jobs', key, null, never, { wait: 600 }), InDoubtError)
  }
  const key = createKey()
  for (const value of ['later', 1n]) assert.deepEqual(await guard.run('jobs', key, null, (claim) => claim.release() ?? value), { value, replayed: false })
  assert.equal(await countKeys(key), 0)
})

test('missing SQL is a wrong setup, and a failed commit is an error to retry', async (t) => {
  captureLog(t)
  const isUnavailable = (cause) => (error) => error instanceof UnavailableError && error instanceof RunError && error.retryAfter === 1 && cause.test(error.cause.message)
  await assert.rejects(new Guard({ connectionString, schema: createName('absent'), claimTimeout: 60 }).run('jobs', '1', null, never), (error) => error instanceof TypeError && /does not have the guard's SQL/.test(error.message))
  const key = createKey()
  await assert.rejects(guard.run('jobs', key, null, ({ tx }) => tx.query('SELECT 1 / 0').catch(() => {}), { transaction: true }), isUnavailable(/aborted/))
  assert.equal(await countKeys(key), 0)
})

test('the lease is extended while the function runs', async () => {
  const key = createKey()
  const finish = await startJob(key, { lease: 0.3 })
  const { lease_until: first } = await readKey(key)
  await waitUntil(async () => (await readKey(key)).lease_until > first)
  assert.deepEqual(await finish(() => 1), { value: 1, replayed: false })
})

test('a function that hangs in its transaction is rolled back, and one that waits for itself is in doubt', async (t) => {
  captureLog(t)
  const [db, key, other, unblocked] = [layers.pg.open(2), createKey(), createKey(), createGate()]
  t.after(() => db.end())
  await assert.rejects(guard.run('jobs', key, null, () => layers.pg.insert(db, key).then(createGate), { transaction: db, lease: 0.1 }), { name: 'InProgressError', retryAfter: 0.1 })
  assert.equal(await countRows(key), 0)
  const lock = () => db.query('SELECT pg_advisory_xact_lock(hashtext($1))', [other])
  await assert.rejects(guard.run('jobs', other, null, () => lock().then(() => outsideTransaction(lock)).then(unblocked.open), { transaction: db, lease: 0.5 }), InDoubtError)
  await unblocked
})

for (const name of ['pg', 'knex', 'drizzle', 'prisma', 'typeorm']) {
  test(`with ${name}, the function's rows commit with its result`, async (t) => {
    const { open, close, insert } = layers[name]
    const [db, key] = [open(1), createKey()]
    t.after(() => close(db))
    await db.ready
    const run = (end) => guard.run('jobs', key, null, ({ tx }) => insert(db, key).then(() => insert(tx, key)).then(end), { transaction: db })
    await assert.rejects(run(() => Promise.reject(new Error('expected'))), /expected/)
    assert.equal(await countRows(key), 0)
    assert.deepEqual([await run(() => 1), await run(never), await countRows(key)], [{ value: 1, replayed: false }, { value: 1, replayed: true }, 2])
  })

  test(`with ${name}, a job keeps its rows when its caller's transaction rolls back, and refuses an open transaction`, async (t) => {
    const { open, close, insert, transact } = layers[name]
    const [db, key] = [open(2), createKey()]
    t.after(() => close(db))
    await db.ready
    const run = (end) => guard.run('outer', key, null, ({ tx }) => insert(tx, key).then(() => guard.run('inner', key, null, () => insert(db, key).then(() => {}))).then(end), { transaction: db })
    await assert.rejects(run(() => Promise.reject(new Error('expected'))), /expected/)
    assert.deepEqual([(await run(({ replayed }) => replayed)).value, await countRows(key)], [true, 2])
    setEnvironment(t, { NODE_ENV: 'production' })
    await transact(db, (tx) => assert.rejects(guard.run('jobs', key, null, never, { transaction: tx }), { name: 'TypeError', message: /transaction must be/ }))
  })
}

test("a job that needs its caller's lock ends the caller, and the log names the cause", async (t) => {
  const [db, key, count] = [layers.knex.open(2), createKey(), captureLog(t)]
  t.after(() => db.destroy())
  const lock = async () => { await db.raw('SELECT pg_advisory_xact_lock(hashtext(?))', [key]) }
  let inner
  await assert.rejects(guard.run('outer', key, null, () => lock().then(() => (inner = guard.run('inner', key, null, lock, { transaction: db }))), { transaction: db, lease: 0.5 }), InDoubtError)
  assert.deepEqual([await inner, count(/waits for itself/) > 0], [{ value: null, replayed: false }, true])
})

test('the stand-in checks the input, decodes the result and needs no database', async (t) => {
  const tx = {}
  t.after(useStandIn({ tx }))
  const offline = new Guard({})
  const work = (claim) => [claim.key, claim.tx === tx, new Date(0)]
  for (let i = 0; i < 2; i++) assert.deepEqual(await offline.run('jobs', 'a', null, work, { transaction: {} }), { value: ['a', true, new Date(0).toJSON()], replayed: false })
  await assert.rejects(offline.run('jobs', 'a', NaN, never), TypeError)
  assert.deepEqual((await offline.run('jobs', 'a', null, () => new Map())).value, new Map())
  await assert.rejects(offline.run('jobs', 'a', null, (claim) => claim.abandon()), InDoubtError)
})

describe('wait', () => {
  test('beyond maxWaiters a duplicate is refused, and a cancelled waiter frees its place', async (t) => {
    const [limited, countClaims] = createCountingGuard(t, { maxWaiters: 1 })
    const [key, controller, reason] = [createKey(), new AbortController(), new Error('shutting down')]
    const finish = await startJob(key)
    const wait = (signal) => limited.run('jobs', key, null, never, { wait: 600, signal })
    const cancelled = wait(controller.signal)
    await waitUntil(() => countClaims() > 1)
    await assert.rejects(wait(), { name: 'InProgressError', retryAfter: 60 })
    controller.abort(reason)
    await assert.rejects(cancelled, reason)
    await assert.rejects(wait(controller.signal), reason)
    const [before, waiting] = [countClaims(), wait()]
    await waitUntil(() => countClaims() > before + 1)
    await finish(() => 'paid')
    assert.deepEqual(await waiting, { value: 'paid', replayed: true })
  })

  test('a call that is cancelled during its claim gives the key back', async (t) => {
    const [pool, key, controller] = [layers.pg.open(1), createKey(), new AbortController()]
    t.after(() => pool.end())
    pool.once('acquire', () => controller.abort())
    await assert.rejects(new Guard({ pool, claimTimeout: 60 }).run('jobs', key, null, never, { signal: controller.signal }), { name: 'AbortError' })
    assert.equal(await countKeys(key), 0)
  })

  test('a waiter above READ COMMITTED sees the result', async (t) => {
    const [db, key] = [layers.pg.open(1, { connectionString, options: '-c default_transaction_isolation=serializable' }), createKey()]
    t.after(() => db.end())
    const finish = await startJob(key, { transaction: db })
    const waiting = guard.run('jobs', key, null, never, { transaction: db, wait: 600 })
    await EventEmitter.once(db, 'release')
    await finish(({ tx }) => layers.pg.insert(tx, key).then(() => 1))
    assert.deepEqual(await waiting, { value: 1, replayed: true })
  })

  test('a request stops waiting when its client leaves', async (t) => {
    const [limited, countClaims] = createCountingGuard(t)
    const [key, started, finished, left] = [createKey(), createGate(), createGate(), createGate()]
    const first = (await serve(t, sharedGuard.express({ scope: 'shop' }), (req, res) => started.open() ?? finished.then(() => res.sendStatus(201))))(key)
    await started
    const guarded = limited.express({ scope: 'shop', wait: 600 })
    const send = await serve(t, (req, res, next) => guarded(req, res, next).then(left.open), never)
    const controller = new AbortController()
    const second = assert.rejects(send(key, { signal: controller.signal }), { name: 'AbortError' })
    await waitUntil(() => countClaims() > 1)
    controller.abort()
    await Promise.all([second, left])
    finished.open()
    assert.equal(await first, '201')
  })

  test("a form's second click gets the first one's redirect, although its CSRF token differs", async (t) => {
    const [limited, countClaims] = createCountingGuard(t)
    const [key, started] = [createKey(), createGate()]
    const guarded = limited.express({ scope: 'shop', wait: 600, key: (req) => req.body.key, fingerprint: (req) => ({ ...req.body, _csrf: undefined }) })
    const send = await serve(t, express.urlencoded(), guarded, (req, res) => started.open() ?? waitUntil(() => countClaims() > 2).then(() => res.redirect(303, '/paid')))
    const click = (token) => send(null, { body: new URLSearchParams({ key, amount: 5, _csrf: token }), retry: false })
    assert.deepEqual(await Promise.all([click('a'), started.then(() => click('b'))]), ['303', '303 replay'])
    assert.equal(send.last.headers.get('Location'), '/paid')
  })
})
