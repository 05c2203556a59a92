'use strict'
// Tests claims that are made on the application's connections, and claims on the guard's own pool.

const assert = require('node:assert/strict')
const { describe, test } = require('node:test')
const { PrismaPg } = require('@prisma/adapter-pg')
const { PrismaClient } = require('generated/client')
const { Client, Pool } = require('pg')
const { Guard } = require('..')
const { layers } = require('./layers')
const { startPasswordRelay } = require('./relay')
const { admin, connectionString, countKeys, countRows, createGate, createKey, guard, serve, setEnvironment } = require('./support')

const scope = 'shop'
const route = (t, transaction, handler) => serve(t, guard.express({ scope, transaction }), async (req, res) => res.sendStatus(await handler(req.claim) ?? 201))

/**
 * Checks that a route without a transaction works after its role's password has changed. `open` must create the application's client
 * from the given settings object, whose password this function later changes in place.
 */
async function checkRotation (t, open) {
  let password = 'first'
  const [{ host, port }, { database }] = [await startPasswordRelay(t, () => password), new Client({ connectionString })]
  const settings = { host, port, database, user: `rotated_${createKey().slice(0, 8)}`, password: 'first' }
  await admin.query(`CREATE ROLE ${settings.user} LOGIN PASSWORD 'first' IN ROLE payonce_app`)
  const own = new Guard({ settingsFrom: open(settings) })
  t.after(() => own.close())
  const send = await serve(t, own.express({ scope }), (req, res) => res.sendStatus(201))
  assert.equal(await send(createKey()), '201')
  password = 'second'
  await admin.query(`ALTER ROLE ${settings.user} PASSWORD 'second'`)
  await admin.query('SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = $1', [settings.user])
  assert.equal(await send(createKey()), '500 internal_error')
  settings.password = 'second'
  assert.equal(await send(createKey()), '201')
}

function testLayer ({ open, close, insert, raw, transact }) {
  function connect (t, max, settings) {
    const db = open(max, settings)
    t.after(() => close(db))
    return db
  }

  test("a test's transaction survives every ending, and its rollback removes rows and keys", async (t) => {
    setEnvironment(t, { NODE_ENV: 'test' })
    const [db, fixture] = [connect(t, 1, { connectionString, idleTimeoutMillis: 0 }), createKey()]
    const expectRows = (key, rows) => raw(db, `SELECT 1 / (count(*) = ${rows})::int FROM purchases WHERE order_id = '${key}'`)
    await raw(db, 'BEGIN')
    await insert(db, fixture)
    const keys = [fixture]
    for (const [end, first, retry, rows] of [
      [() => 201, '201', '201 replay', 1],
      [() => 402, '402', '402 replay', 0],
      [(tx) => raw(tx, 'SELECT 1 / 0'), '500', '500', 0],
      [(tx) => raw(tx, 'SELECT 1 / 0').catch(() => 201), '500 internal_error', '500 internal_error', 0]
    ]) {
      const key = createKey()
      const send = await route(t, db, () => transact(db, (tx) => insert(tx, key).then(() => end(tx))))
      assert.deepEqual([await send(key), await send(key)], [first, retry])
      await expectRows(key, rows)
      keys.push(key)
    }
    await expectRows(fixture, 1)
    await raw(db, 'ROLLBACK')
    for (const key of keys) assert.deepEqual([await countRows(key), await countKeys(key)], [0, 0])
  })

  test("the handler's rollbacks keep duplicates out", async (t) => {
    const db = connect(t, 2)
    for (const rollBack of [() => transact(db, (tx) => raw(tx, 'SELECT 1 / 0')), () => raw(db, 'ROLLBACK'), () => raw(db, 'COMMIT')]) {
      const [key, rolledBack, finish] = [createKey(), createGate(), createGate()]
      let runs = 0
      const send = await route(t, db, async () => {
        if (++runs === 1) await rollBack().catch(() => {}).then(rolledBack.open).then(() => finish)
        return 402
      })
      const first = send(key)
      await rolledBack
      const duplicate = await send(key, { retry: false })
      finish.open()
      assert.deepEqual([duplicate, await first, await send(key), runs], ['409 key_in_progress', '402', '402 replay', 1])
    }
    const locks = await admin.query(`SELECT FROM pg_locks JOIN pg_database ON oid = database
      WHERE locktype = 'advisory' AND datname = current_database()`)
    assert.equal(locks.rowCount, 0)
  })

  test('a handler can retry its transaction after a serialization failure', async (t) => {
    const [db, key] = [connect(t, 1, { connectionString, options: '-c default_transaction_isolation=serializable' }), createKey()]
    const update = `UPDATE purchases SET user_id = NULL WHERE order_id = '${key}'`
    await layers.pg.insert(admin, key)
    const send = await route(t, db, async () => {
      await assert.rejects(transact(db, (tx) => raw(tx, 'SELECT 1').then(() => admin.query(update)).then(() => raw(tx, update))))
      await transact(db, (tx) => raw(tx, update))
    })
    assert.deepEqual([await send(key), await send(key)], ['201', '201 replay'])
  })

  test("the guard's pool follows a password function", (t) => checkRotation(t, (settings) => connect(t, 1, { ...settings, password: () => settings.password })))
}

for (const name of ['pg', 'knex', 'drizzle', 'prisma', 'typeorm']) describe(name, () => testLayer(layers[name]))

test("the guard's pool follows Knex's connection function", (t) => checkRotation(t, (settings) => require('knex')({ client: 'pg', connection: async () => ({ ...settings }) })))

test('outside tests, a transaction that was left in the pool does not hold or join the commit', async (t) => {
  setEnvironment(t, { NODE_ENV: 'production' })
  const [pool, leaked, key] = [layers.pg.open(1), createKey(), createKey()]
  t.after(() => pool.end())
  await pool.query('BEGIN')
  await layers.pg.insert(pool, leaked)
  const send = await route(t, pool, () => layers.pg.insert(pool, key).then(() => 201))
  assert.deepEqual([await send(key), await countRows(key), await countRows(leaked)], ['201', 1, 0])
})

test("pg's pipeline mode works", async (t) => {
  const [pool, key] = [layers.pg.open(1, { connectionString, pipeline: true }), createKey()]
  t.after(() => pool.end())
  const send = await route(t, pool, () => layers.pg.insert(pool, key).then(() => 201))
  assert.deepEqual([await send(key), await send(key), await countRows(key)], ['201', '201 replay', 1])
})

test("Prisma keeps its isolation level after a rollback and after $disconnect, also on the application's pool", async (t) => {
  const pool = new Pool({ connectionString, max: 1 })
  t.after(() => pool.end())
  for (const adapter of [new PrismaPg({ connectionString }), new PrismaPg(pool), new (class extends PrismaPg {})(pool)]) {
    const db = new PrismaClient({ adapter, transactionOptions: { isolationLevel: 'Serializable' } })
    const send = await route(t, db, async () => {
      await assert.rejects(db.$transaction((tx) => tx.$executeRaw`SELECT 1 / 0`))
      assert.deepEqual(await db.$queryRaw`SHOW transaction_isolation`, [{ transaction_isolation: 'serializable' }])
    })
    for (const key of [createKey(), createKey()]) {
      assert.equal(await send(key), '201')
      await db.$disconnect()
    }
  }
})

test('hold works in a separate transaction above READ COMMITTED', async (t) => {
  const [pool, key] = [layers.pg.open(1, { connectionString, options: '-c default_transaction_isolation=serializable' }), createKey()]
  t.after(() => pool.end())
  const send = await route(t, pool, ({ hold }) => layers.pg.insert(pool, key).then(() => layers.pg.transact(admin, hold)))
  assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
})

test("in a test's transaction, durableClaim, recovers and note still commit the claim", async (t) => {
  setEnvironment(t, { NODE_ENV: 'test' })
  const pool = layers.pg.open(1, { connectionString, idleTimeoutMillis: 0 })
  t.after(() => pool.end())
  for (const options of [{ durableClaim: true }, { recovers: true }, { note: () => ({}) }]) {
    const key = createKey()
    await pool.query('BEGIN')
    const send = await serve(t, guard.express({ scope, transaction: pool, ...options }), (req, res) => layers.pg.insert(pool, key).then(() => res.sendStatus(201)))
    assert.equal(await send(key), '201')
    await pool.query('ROLLBACK')
    assert.deepEqual([await countRows(key), await countKeys(key)], [0, 1])
  }
})
