'use strict'
// The testing module.

const assert = require('node:assert/strict')
const { execFile } = require('node:child_process')
const { describe, test } = require('node:test')
const { promisify } = require('node:util')
const { Post } = require('@nestjs/common')
const { PrismaBetterSqlite3 } = require('@prisma/adapter-better-sqlite3')
const { drizzle } = require('drizzle-orm/better-sqlite3')
const { PrismaClient } = require('sqlite/generated/client')
const { Client, Pool } = require('pg')
const { DataSource } = require('typeorm')
const { Guard, once } = require('..')
const { CurrentClaim, Idempotent } = require('../lib/nestjs')
const { createClaim, reset, useStandIn } = require('../lib/testing')
const { layers, openTypeOrm } = require('./layers')
const { defineController, startNest } = require('./nest')
const { admin, captureLog, connectionString, countKeys, createKey, createName, serve, setEnvironment } = require('./support')

const scope = () => assert.fail('a test may have no login')
const create = (req, res) => res.sendStatus(201)
const TABLE = 'CREATE TABLE purchases (id integer PRIMARY KEY, user_id bigint, order_id text)'

function turnOn (t, options) {
  setEnvironment(t, { NODE_ENV: 'test' })
  t.after(useStandIn(options))
}

/** Fails the test if anything connects to PostgreSQL. */
function forbidConnections (t) {
  const connect = t.mock.method(Client.prototype, 'connect', () => assert.fail('connected'))
  t.after(() => assert.equal(connect.mock.callCount(), 0))
}

const counters = {
  knex: async (db, key) => (await db('purchases').where({ order_id: key })).length,
  typeorm: (db, orderId) => db.manager.countBy('Purchase', { orderId }),
  prisma: (db, orderId) => db.purchase.count({ where: { orderId } })
}
const sqlite = {
  knex: () => require('knex')({ client: 'better-sqlite3', connection: { filename: ':memory:' }, useNullAsDefault: true }),
  typeorm: () => openTypeOrm({ type: 'better-sqlite3', database: ':memory:' }),
  prisma: () => new PrismaClient({ adapter: new PrismaBetterSqlite3({ url: ':memory:' }) })
}

for (const [name, count] of Object.entries(counters)) {
  describe(`the stand-in with ${name}`, () => {
    const { open, close, insert, raw, transact } = layers[name]
    for (const database of ['SQLite', 'PostgreSQL']) {
      test(`commits and rolls back on ${database}, and de-duplicates nothing`, async (t) => {
        turnOn(t)
        const db = database === 'SQLite' ? sqlite[name]() : open(1)
        t.after(() => close(db))
        await raw(db, database === 'SQLite' ? TABLE : 'SELECT')
        const guard = new Guard({ settingsFrom: db, schema: 'absent' })
        await guard.install()
        const results = await Promise.all([[201, 6], [402, 0], [500, 0]].map(async ([status, rows]) => {
          const key = createKey()
          const send = await serve(t, guard.express({ scope, transaction: db, recovers: true }), async ({ claim }, res) => {
            await transact(db, (own) => insert(own, key).then(() => Promise.reject(new Error('undone')))).catch(() => {})
            await insert(db, key)
            await transact(db, (own) => insert(own, key).then(() => Promise.reject(new Error('undone')))).catch(() => {})
            await transact(db, async (own) => { if (await once(own, { scope: 'queue', key })) await insert(own, key) })
            await claim.hold(claim.tx)
            await insert(claim.tx, key)
            if (status === 500) throw new Error('expected by the test')
            res.sendStatus(status)
          })
          assert.deepEqual([await send(key), await send(null)], [`${status}`, `${status}`])
          return [key, rows]
        }))
        for (const [key, rows] of results) assert.deepEqual([await count(db, key), await countKeys(key)], [rows, 0])
      })
    }
  })
}

test('a mock, or the given tx, becomes claim.tx', async (t) => {
  turnOn(t)
  forbidConnections(t)
  const deepMock = new Proxy(() => {}, { get: (_, name) => name === 'then' ? undefined : deepMock, ownKeys: () => ['then'], getOwnPropertyDescriptor: () => ({ enumerable: true, configurable: true }) })
  const [guard, manager, mock, lite] = [new Guard({ connectionString: undefined }), {}, { query () {} }, drizzle(':memory:')]
  const check = async (transaction, tx) => {
    const send = await serve(t, guard.express({ scope, transaction }), (req, res) => res.sendStatus(req.claim.tx === tx && req.claim.key === 'same' ? 201 : 400))
    assert.deepEqual([await send('same'), await send('same')], ['201', '201'])
  }
  for (const [client, tx] of [[mock, mock], [{ manager }, manager], [deepMock, deepMock], [lite, lite]]) await check(client, tx)
  const turnOff = useStandIn({ tx: mock })
  for (const client of [true, new Pool({ connectionString })]) await check(client, mock)
  assert.equal(await guard.once({ scope: 'queue', key: '1' }, (tx) => assert.equal(tx, mock)), true)
  turnOff()
  assert.equal(await (await serve(t, new Guard({ pool: mock }).express({ scope }), create))(null), '201')
  await Promise.all([guard.check(), reset(guard)])
})

test('the stand-in runs only in tests', async (t) => {
  const send = await serve(t, new Guard({ connectionString }).express({ scope: 'shop' }), create)
  setEnvironment(t, {})
  for (process.env.NODE_ENV of [undefined, 'development', 'production']) assert.throws(useStandIn, /only in tests/)
  assert.equal(await send(null), '400 idempotency_key_missing')
  process.env.JEST_WORKER_ID = '1'
  t.after(useStandIn())
  assert.equal(await send(null), '201')
})

test('stand-ins end in any order', async (t) => {
  setEnvironment(t, { NODE_ENV: 'test' })
  const send = await serve(t, new Guard({ connectionString }).express({ scope: 'shop' }), create)
  const [endFirst, endSecond] = [useStandIn(), useStandIn()]
  endFirst()
  assert.equal(await send(null), '201')
  endSecond()
  assert.equal(await send(null), '400 idempotency_key_missing')
})

test('middleware can be called directly, and the stand-in can follow the routes and end', async (t) => {
  const guard = new Guard({ connectionString })
  const [middleware, req] = [guard.express({ scope: 'shop' }), { method: 'POST' }]
  const turnOff = useStandIn()
  assert.equal(await new Promise((resolve) => middleware(req, {}, resolve)), undefined)
  assert.throws(() => req.claim.tx.query('SELECT'), /pass tx to useStandIn/)
  turnOff()
  assert.equal(await (await serve(t, middleware, create))(null), '400 idempotency_key_missing')
  await assert.rejects(new Promise((resolve, reject) => middleware({ method: 'POST' }, {}, reject)), /payonce\/testing/)
})

test('a NestJS slice with a mocked repository needs only the stand-in', async (t) => {
  forbidConnections(t)
  class Purchases {
    constructor (repository) { this.repository = repository }
    create (claim) { return this.repository.save({ key: claim.downstreamKey, recovered: claim.recovered }) }
  }
  CurrentClaim()(Purchases.prototype, 'create', 0)
  const save = t.mock.fn(async (row) => row)
  const slice = {
    controllers: [defineController(Purchases, { create: [Post(), Idempotent({ scope, transaction: DataSource })] }, { inject: ['REPOSITORY'] })],
    providers: [{ provide: 'REPOSITORY', useValue: { save } }]
  }
  await assert.rejects(startNest(t, slice), /provides Guard.*useStandIn\(\) of 'payonce\/testing'/)
  turnOn(t)
  const { app, send } = await startNest(t, slice)
  assert.deepEqual([await send(null), await send('same'), await send('same'), save.mock.callCount()], ['201', '201', '201', 3])
  assert.equal((await app.get(Purchases).create(createClaim({ recovered: true }))).recovered, true)
})

test('reset lets a key run again', async (t) => {
  const guard = new Guard({ connectionString, schema: createName('reset') })
  t.after(() => guard.close())
  const { database } = new Client({ connectionString })
  await assert.rejects(reset(guard, { database }), /does not have the guard's SQL/)
  await guard.install()
  const send = await serve(t, guard.express({ scope: 'shop' }), create)
  for (let round = 0; round < 2; round++) {
    assert.deepEqual([await send('same'), await send('same')], ['201', '201 replay'])
    await reset(guard, { database })
  }
})

/** Returns a guard on a new database that has somebody else's keys, and a function that lists its keys. */
async function createSharedDatabase (t, name) {
  await admin.query(`CREATE DATABASE ${name}`)
  const url = Object.assign(new URL(connectionString), { pathname: name }).href
  const [guard, db] = [new Guard({ connectionString: url, claimTimeout: 60 }), layers.pg.open(1, { connectionString: url })]
  t.after(() => Promise.all([guard.close(), db.end()]))
  await guard.install()
  await db.query("SELECT guard.once('queue', 'theirs'), guard.open_request('jobs', 'crashed', 'RUN', sha256('null'), p_lease_seconds => 0.001)")
  return { guard, url, listKeys: async () => (await db.query('SELECT key FROM guard.idempotency_keys ORDER BY key')).rows.map(({ key }) => key) }
}

test("in a database that may not be the test's, reset deletes only the keys of this process", async (t) => {
  const count = captureLog(t)
  // reset must not pick the keys to delete by name alone. To check that, this process claims a key named 'theirs' in an unrelated
  // database. Each database in the loop below has a key with the same name, which belongs to somebody else.
  await layers.pg.transact(admin, (tx) => once(tx, { scope: 'queue', key: 'theirs' }))
  for (const [name, options, kept] of [[createName('latest'), undefined, true], [createName('test'), { database: 'other' }, true], [createName('shop_test'), undefined, false]]) {
    const { guard, listKeys } = await createSharedDatabase(t, name)
    const send = await serve(t, guard.express({ scope: 'shop' }), create)
    await guard.run('jobs', 'crashed', null, () => {}, { recovers: true })
    for (let round = 0; round < 2; round++) {
      assert.deepEqual([await send('route'), await send('route'), await guard.once({ scope: 'queue', key: 'once' }, () => {})], ['201', '201 replay', true])
      await assert.rejects(guard.run('jobs', 'job', null, (claim) => claim.abandon()))
      assert.equal((await guard.run('jobs', 'job', null, (claim) => claim.recovered, { recovers: true })).value, true)
      await reset(guard, options)
      assert.deepEqual(await listKeys(), kept ? ['crashed', 'theirs'] : [])
    }
    assert.equal(count(new RegExp(`${name} may not be`)), Number(kept))
  }
})

test("the last test's keys are deleted when the guard closes or the process ends, but only after a reset", async (t) => {
  const { url, listKeys } = await createSharedDatabase(t, createName('shop'))
  const run = (steps) => promisify(execFile)(process.execPath, ['--eval', `
    const [{ Guard }, { reset }] = [require('..'), require('../lib/testing')]
    const guard = new Guard({ connectionString: process.argv[1], claimTimeout: 60 })
    const claim = () => guard.run('jobs', 'last', null, () => {})
    ${steps}`, url], { cwd: __dirname })
  for (const steps of ['reset(guard).then(claim)', 'reset(guard).then(claim).then(() => guard.close()).then(() => process.exit())']) {
    await run(steps)
    assert.deepEqual(await listKeys(), ['crashed', 'theirs'])
  }
  await run('claim().then(() => guard.close())')
  assert.deepEqual(await listKeys(), ['crashed', 'last', 'theirs'])
})

test('the stand-in reports a broken scope once, and runs the handler', async (t) => {
  turnOn(t)
  const count = captureLog(t)
  for (const scope of [(req) => req.tenant.id, (req) => ['acme', req.user], () => 'shop']) {
    const send = await serve(t, new Guard({ connectionString }).express({ scope }), create)
    assert.deepEqual([await send(null), await send(null)], ['201', '201'])
  }
  assert.equal(count(/would fail because of its scope/), 2)
})
