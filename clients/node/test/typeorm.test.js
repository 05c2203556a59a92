'use strict'
// Tests features that only TypeORM has. layers.test.js and claims.test.js cover the cases that all data layers share.

const assert = require('node:assert/strict')
const { describe, test } = require('node:test')
const { Post, Req } = require('@nestjs/common')
const { TypeOrmModule, getRepositoryToken } = require('@nestjs/typeorm')
const { DataSource, EntitySchema } = require('typeorm')
const { Guard, once } = require('..')
const { Idempotent } = require('../lib/nestjs')
const { openTypeOrm } = require('./layers')
const { defineController, startNest } = require('./nest')
const { connectionString: url, countKeys, countRows, createKey, guard, serve, setEnvironment, waitUntil } = require('./support')

const route = (t, transaction, handler) => serve(t, guard.express({ scope: 'shop', transaction }), async (req, res) => res.sendStatus(await handler(req.claim) ?? 201))

function testVersion (typeorm) {
  async function connect (t, options = { url }) {
    const db = await openTypeOrm(options, typeorm).ready
    t.after(() => db.destroy())
    return db
  }

  test('repositories, query runners and pessimistic locks share one connection', async (t) => {
    const db = await connect(t, { url, poolSize: 1 })
    const purchases = db.getRepository('Purchase')
    for (const [status, rows] of [[201, 4], [402, 0]]) {
      const orderId = createKey()
      const send = await route(t, db, async ({ tx }) => {
        const [{ id }] = await Promise.all([purchases.save({ orderId }), purchases.save({ orderId })])
        await tx.findOneOrFail('Purchase', { where: { id }, lock: { mode: 'pessimistic_write' } })
        await tx.save('Purchase', { orderId })
        const runner = db.createQueryRunner()
        await runner.startTransaction()
        await runner.manager.save('Purchase', { orderId })
        await assert.rejects(runner.manager.transaction((inner) => inner.save('Purchase', { id: -1, orderId }).then(() => inner.query('SELECT 1 / 0'))))
        await runner.commitTransaction()
        await runner.release()
        assert.deepEqual([await purchases.countBy({ orderId }), await countRows(orderId)], [4, 0])
        return status
      })
      assert.deepEqual([await send(orderId), await send(orderId), await countRows(orderId)], [`${status}`, `${status} replay`, rows])
    }
    await waitUntil(() => db.driver.connectedQueryRunners.length === 0) // a replay is sent before its connection has returned to the pool
  })

  test("with replication, the handler reads the request's own rows", async (t) => {
    const db = await connect(t, { replication: { master: { url }, slaves: [{ url, applicationName: 'replica' }] } })
    const send = await route(t, db, async ({ key: orderId }) => {
      await db.manager.save('Purchase', { orderId })
      assert.equal(await db.getRepository('Purchase').countBy({ orderId }), 1)
    })
    assert.equal(await send(createKey()), '201')
    assert.deepEqual(await db.createQueryBuilder().select("current_setting('application_name')", 'name').from('pg_am', 'am').getRawOne(), { name: 'replica' })
  })

  test('a DataSource can be initialized again', async (t) => {
    const db = await connect(t)
    const send = await route(t, db, ({ key: orderId }) => db.manager.save('Purchase', { orderId }).then(() => 402))
    for (const key of [createKey(), createKey()]) {
      assert.deepEqual([await send(key), await countRows(key)], ['402', 0])
      await db.destroy()
      assert.equal(await send(key, { once: true }), '503 database_unavailable')
      await db.initialize()
    }
  })

  test("once takes a query runner's transaction", async (t) => {
    const [runner, event] = [(await connect(t)).createQueryRunner(), { scope: 'queue', key: createKey() }]
    await runner.startTransaction()
    assert.deepEqual([await once(runner, event), await once(runner.manager, event)], [true, false])
    await runner.rollbackTransaction()
    await runner.release()
  })

  for (const [name, share] of Object.entries({
    'manager.queryRunner': (db, runner) => { db.manager.queryRunner = runner },
    createQueryRunner: (db, runner) => { db.createQueryRunner = () => Object.assign(runner, { release: async () => {} }) }
  })) {
    test(`a test that rolls back through ${name} keeps its fixtures and leaves nothing`, async (t) => {
      setEnvironment(t, { NODE_ENV: 'test' })
      const [db, fixture] = [await connect(t), createKey()]
      const runner = db.createQueryRunner()
      const release = runner.release.bind(runner)
      await runner.startTransaction()
      share(db, runner)
      const count = (orderId) => db.manager.countBy('Purchase', { orderId })
      await db.manager.save('Purchase', { orderId: fixture })
      const keys = [fixture]
      for (const [end, first, retry, rows] of [[() => 201, '201', '201 replay', 3], [() => 402, '402', '402 replay', 0], [() => db.manager.query('SELECT 1 / 0'), '500', '500', 0]]) {
        const orderId = createKey()
        const send = await route(t, db, async ({ tx }) => {
          assert.equal(await count(fixture), 1)
          await db.manager.save('Purchase', { orderId })
          await db.transaction((manager) => manager.save('Purchase', { orderId }))
          if (rows) await tx.save('Purchase', { orderId })
          return end()
        })
        assert.deepEqual([await send(orderId), await send(orderId), await count(orderId)], [first, retry, rows])
        keys.push(orderId)
      }
      await runner.rollbackTransaction()
      await release()
      for (const key of keys) assert.deepEqual([await countRows(key), await countKeys(key)], [0, 0])
    })
  }
}

for (const name of ['typeorm', 'typeorm0.3']) describe(name, () => testVersion(require(name)))

test("the DataSource's isolation level is that of the request", async (t) => {
  const db = await openTypeOrm({ url, isolationLevel: 'SERIALIZABLE' }).ready
  t.after(() => db.destroy())
  const send = await route(t, db, async ({ key: orderId }) => {
    await db.manager.save('Purchase', { orderId })
    assert.deepEqual(await db.query('SHOW transaction_isolation'), [{ transaction_isolation: 'serializable' }])
  })
  assert.equal(await send(createKey()), '201')
})

test('in NestJS, an injected repository joins, and twenty duplicates leave one row', async (t) => {
  const Purchase = new EntitySchema({ name: 'purchases', columns: { id: { type: 'bigint', primary: true, generated: true }, order_id: { type: 'text' } } })
  class Purchases {
    constructor (repository) { this.repository = repository }
    async create ({ claim, body }) {
      await this.repository.save({ order_id: claim.key })
      if (body.fail) throw new Error('expected by the test')
    }
  }
  Req()(Purchases.prototype, 'create', 0)
  const idempotent = Idempotent({ scope: 'shop', transaction: DataSource, wait: 120 })
  const { send } = await startNest(t, {
    imports: [TypeOrmModule.forRoot({ type: 'postgres', url, entities: [Purchase] }), TypeOrmModule.forFeature([Purchase])],
    controllers: [defineController(Purchases, { create: [Post(), idempotent] }, { inject: [getRepositoryToken(Purchase)] })],
    providers: [{ provide: Guard, inject: [DataSource], useFactory: (db) => new Guard({ settingsFrom: db }) }]
  })
  const key = createKey()
  assert.deepEqual([await send(key, { body: { fail: true } }), await countRows(key)], ['500', 0])
  const summaries = await Promise.all(Array.from({ length: 20 }, () => send(key)))
  assert.deepEqual([summaries.sort(), await countRows(key)], [['201', ...Array(19).fill('201 replay')], 1])
})
