'use strict'
// A handler may open several transactions of its own, which the guard merges into one. These tests check on each data layer that
// such handlers still work.

const assert = require('node:assert/strict')
const { describe, test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { Post, UseInterceptors } = require('@nestjs/common')
const { retry } = require('rxjs')
const { Guard, outsideTransaction } = require('..')
const { FINISH_TIMEOUT } = require('../lib/connection')
const { Idempotent } = require('../lib/nestjs')
const { layers, subclassedPrisma } = require('./layers')
const { defineController, startNest } = require('./nest')
const { admin, captureLog, countRows, createGate, createKey, createName, guard, serve } = require('./support')

const scope = 'shop'
const route = (t, options, handler) => serve(t, guard.express({ scope, ...options }), async (req, res) => res.sendStatus(await handler(req.claim) ?? 201))

function testLayer ({ open, close, insert, raw, transact }, isDirect) {
  async function connect (t, max = 2) {
    const db = open(max)
    t.after(() => close(db))
    await db.ready
    return db
  }

  test('parallel debits take turns, also after a query and after a refused one', async (t) => {
    const [db, count] = [await connect(t), captureLog(t)]
    for (const prepare of [async () => {}, () => raw(db, 'SELECT 1')]) {
      const wallet = createName('wallet')
      await admin.query(`CREATE TABLE ${wallet} AS SELECT 100 AS balance`)
      const debit = (amount) => prepare().then(() => transact(db, async (tx) => {
        await raw(tx, `SELECT 1 / (balance >= ${amount})::int FROM ${wallet} FOR UPDATE`)
        await raw(tx, `UPDATE ${wallet} SET balance = balance - ${amount}`)
      }))
      let results
      const send = await route(t, { transaction: db }, async () => { results = await Promise.allSettled([80, 80, 15].map(debit)) })
      assert.deepEqual([await send(createKey()), (await admin.query(`TABLE ${wallet}`)).rows], ['201', [{ balance: 5 }]])
      assert.deepEqual(results.map(({ status }) => status), ['fulfilled', 'rejected', 'fulfilled'])
    }
    assert.equal(count(/overlapped/), 0)
  })

  if (transact !== layers.pg.transact) {
    test('a transaction that starts beside an open callback waits for it, and one inside the callback does not', async (t) => {
      const [db, wallet, read] = [await connect(t), createName('wallet'), createGate()]
      captureLog(t)
      await admin.query(`CREATE TABLE ${wallet} AS SELECT 100 AS balance`)
      t.mock.timers.enable({ apis: ['setInterval'] }) // freeze the guard's timer, so that a wrong wait hangs instead of timing out
      const debit = (between) => transact(db, async (tx) => {
        await raw(tx, `SELECT 1 / (balance >= 80)::int FROM ${wallet} FOR UPDATE`)
        await between?.()
        await raw(tx, `UPDATE ${wallet} SET balance = balance - 80`)
      })
      const pause = () => read.open() ?? sleep(100).then(() => transact(db, (tx) => raw(tx, 'SELECT 1')))
      let results
      const send = await route(t, { transaction: db }, async () => { results = await Promise.allSettled([debit(pause), read.then(() => debit())]) })
      assert.deepEqual([await send(createKey()), (await admin.query(`TABLE ${wallet}`)).rows], ['201', [{ balance: 20 }]])
      assert.deepEqual(results.map(({ status }) => status), ['fulfilled', 'rejected'])
    })
  }

  test("a write on a shared queue joins another request's transaction only if the route is ambient, and that is logged", async (t) => {
    const [db, count] = [await connect(t, 3), captureLog(t)]
    for (const [ambient, rows] of [[true, 0], [false, 1]]) {
      const [declined, paid, started, queued, written] = [createKey(), createKey(), createGate(), createGate(), createGate()]
      const send = await route(t, { transaction: db, ambient }, async ({ key, tx }) => {
        if (key === paid) return queued.open() ?? written.then(() => 201)
        await insert(tx, key).then(started.open)
        await queued.then(() => insert(db, paid)).then(written.open) // the first request's worker runs the second one's job
        return 402
      })
      const first = send(declined)
      await started
      assert.deepEqual([await send(paid), await first, await countRows(declined), await countRows(paid)], ['201', '402', 0, rows])
    }
    assert.equal(count(/succeeded without using/), 2)
  })

  test('without ambient joining, claim.tx commits with the response and can nest', async (t) => {
    const [db, key] = [await connect(t, 1), createKey()]
    const send = await route(t, { transaction: db, ambient: false }, async ({ tx }) => {
      await insert(tx, key)
      await assert.rejects(transact(tx, (own) => insert(own, key).then(() => raw(own, 'SELECT 1 / 0'))))
      await transact(tx, (own) => insert(own, key))
      assert.equal(await countRows(key), 0)
    })
    assert.deepEqual([await send(key), await countRows(key)], ['201', 2])
  })

  if (!isDirect) return
  test('a request that waits for itself ends, and leaves its key in doubt', async (t) => {
    const [db, key, count, unblocked] = [await connect(t), createKey(), captureLog(t), createGate()]
    const lock = () => raw(db, `SELECT 1 FROM (SELECT pg_advisory_xact_lock(hashtext('${key}'))) AS locked`)
    const send = await route(t, { transaction: db, lease: 0.5 }, () => lock().then(() => outsideTransaction(lock)).then(() => unblocked.open()))
    assert.equal(await send(key), '500 outcome_unknown')
    await unblocked
    assert.deepEqual([await send(key), count(/waits for itself/)], ['409 outcome_unknown', 1])
  })
}

for (const name of ['pg', 'knex', 'drizzle', 'prisma', 'typeorm']) describe(name, () => testLayer(layers[name], true))
describe('another Prisma adapter', () => testLayer(subclassedPrisma, false))

test('without a callback, a transaction that starts while another is open is logged once', async (t) => {
  const { open, transact, insert } = layers.pg
  const [db, count] = [open(2), captureLog(t)]
  t.after(() => db.end())
  const send = await route(t, { transaction: db }, async ({ key }) => {
    const [begun, finished] = [createGate(), createGate()]
    await Promise.all([transact(db, (tx) => insert(tx, key).then(begun.open).then(() => finished)), begun.then(() => transact(db, (tx) => insert(tx, key))).then(finished.open)])
  })
  for (const key of [createKey(), createKey()]) assert.deepEqual([await send(key), await countRows(key)], ['201', 2])
  assert.equal(count(/POST \/: transactions of a handler overlapped/), 1)
})

test('parallel transactions that wait for each other go on after a deadline', async (t) => {
  const { setInterval } = globalThis
  t.mock.method(globalThis, 'setInterval', (work, delay) => setInterval(work, delay === FINISH_TIMEOUT ? 200 : delay))
  const [db, key, count, second] = [layers.pg.open(1), createKey(), captureLog(t), createGate()]
  t.after(() => db.end())
  const { transact, insert } = layers.pg
  const send = await route(t, { transaction: db }, async () => {
    await Promise.all([transact(db, (tx) => second.then(() => insert(tx, key))), transact(db, (tx) => insert(tx, key).then(second.open))])
  })
  assert.deepEqual([await send(key), await countRows(key), count(/overlapped/)], ['201', 2, 1])
})

test("in a callback of Prisma, a call on the client itself is no part of the callback's transaction", async (t) => {
  const { open, insert, transact } = layers.prisma
  const [db, count] = [open(2), captureLog(t)]
  t.after(() => db.$disconnect())
  for (const [beside, summary] of [
    [() => db.purchase.count().then(() => db.$queryRaw`SELECT 1`), '201'],
    [(key) => insert(db, key), '500 internal_error'],
    [(key) => transact(db, (tx) => insert(tx, key)), '500 internal_error']
  ]) {
    const send = await route(t, { transaction: db }, ({ key }) => assert.rejects(transact(db, () => beside(key).then(() => Promise.reject(new Error('undo')))), /undo/))
    assert.equal(await send(createKey()), summary)
  }
  assert.equal(count(/also undid statements/), 2)
})

test("a transaction that outlasts Prisma's timeout is logged", async (t) => {
  const [db, key, count] = [layers.prisma.open(1), createKey(), captureLog(t)]
  t.after(() => db.$disconnect())
  for (const [timeout, logged] of [[600000, 0], [1, 1]]) {
    const send = await route(t, { transaction: db }, () => db.$transaction((tx) => sleep(10).then(() => layers.prisma.insert(tx, key)), { timeout }))
    assert.deepEqual([await send(createKey()), count(/outlasted its timeout/)], ['201', logged])
  }
})

test('statements that do not await their BEGIN wait for its turn', async (t) => {
  const [db, key] = [layers.pg.open(1), createKey()]
  t.after(() => db.end())
  const write = async (end) => {
    const client = await db.connect()
    await Promise.all([client.query('BEGIN'), layers.pg.insert(client, key), client.query('SELECT 1').then(() => client.query(end))])
    client.release()
  }
  const send = await route(t, { transaction: db }, async () => { await Promise.all(['COMMIT', 'ROLLBACK', 'COMMIT'].map(write)) })
  assert.deepEqual([await send(key), await countRows(key)], ['201', 2])
})

test('slow background work that blocks nobody does not end its request', async (t) => {
  const [db, key] = [layers.pg.open(2), createKey()]
  t.after(() => db.end())
  const send = await route(t, { transaction: db, lease: 0.5 }, () => layers.pg.insert(db, key).then(() => outsideTransaction(() => sleep(1200))))
  assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
})

test("Knex's clones join, whenever they were made", async (t) => {
  const [knex, key] = [layers.knex.open(1), createKey()]
  t.after(() => knex.destroy())
  const clones = [knex.withUserParams({})]
  let runs = 0
  const send = await route(t, { transaction: knex }, async () => {
    await knex.raw('SELECT 1')
    for (const clone of clones) await layers.knex.insert(clone, key).then(() => clone.transaction((tx) => layers.knex.insert(tx, key)))
    if (++runs === 1) throw new Error('expected by the test')
  })
  clones.push(knex.withUserParams({}))
  assert.deepEqual([await send(key), await send(key), await countRows(key)], ['500', '201', 4])
})

test("a wrapper of res.json sees neither replays nor the guard's refusals", async (t) => {
  const wrap = (req, res, next) => {
    const json = res.json.bind(res)
    res.json = (data) => json({ code: 0, data })
    next()
  }
  const [send, key] = [await serve(t, wrap, guard.express({ scope }), (req, res) => res.status(201).json(7)), createKey()]
  for (const summary of ['201', '201 replay']) assert.deepEqual([await send(key), send.last.text], [summary, '{"code":0,"data":7}'])
  assert.equal(await send(null), '400 idempotency_key_missing')
})

test('an interceptor that retries the handler keeps the claim', async (t) => {
  const [db, key] = [layers.pg.open(1), createKey()]
  t.after(() => db.end())
  let runs = 0
  class Purchases {
    create () {
      return layers.pg.transact(db, (tx) => layers.pg.insert(tx, key).then(() => ++runs === 1 ? Promise.reject(new Error('deadlock')) : {}))
    }
  }
  const decorators = [Post(), Idempotent({ scope, transaction: db })]
  const { send } = await startNest(t, {
    controllers: [UseInterceptors({ intercept: (_, next) => next.handle().pipe(retry(1)) })(defineController(Purchases, { create: decorators })) ?? Purchases],
    providers: [{ provide: Guard, useValue: guard }]
  })
  assert.deepEqual([await send(key), await send(key), runs, await countRows(key)], ['201', '201 replay', 2, 1])
})
