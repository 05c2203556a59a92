'use strict'
// Runs the same handlers on every data layer.

const assert = require('node:assert/strict')
const { after, describe, test } = require('node:test')
const { drizzle } = require('drizzle-orm/node-postgres')
const { once, outsideTransaction } = require('..')
const { layers, openPrisma, subclassedPrisma } = require('./layers')
const { countRows, createGate, createKey, guard, serve } = require('./support')

const fail = () => { throw new Error('expected by the test') }
const ignore = () => {}

function testLayer ({ open, close, insert, raw, transact }) {
  const db = open(10)
  after(() => close(db))
  const route = (t, handler, transaction = db) => serve(t, guard.express({ scope: 'shop', transaction }), async (req, res) => handler(req.claim, res))
  /** Defines a test that sends one request, and checks the response and the number of committed rows. */
  const check = (name, summary, rows, handler) => test(name, async (t) => {
    const key = createKey()
    assert.equal(await (await route(t, handler))(key), summary)
    assert.equal(await countRows(key), rows)
  })

  test('every way to write rolls back after an exception and commits once after the retry', async (t) => {
    let runs = 0
    const send = await route(t, async ({ key, tx }, res) => {
      await transact(db, (own) => insert(own, key))
      await Promise.all([insert(db, key), insert(db, key), insert(tx, key)])
      await transact(tx, (own) => insert(own, key))
      assert.equal(await countRows(key), 0)
      return ++runs === 1 ? fail() : res.sendStatus(201)
    })
    const key = createKey()
    assert.deepEqual([await send(key), await send(key), await send(key), await countRows(key)], ['500', '201', '201 replay', 5])
  })

  check("a rollback undoes only the handler's transaction", '201', 2, async ({ key, tx }, res) => {
    for (const parent of [db, tx]) {
      await transact(parent, (own) => insert(own, key).then(() => raw(own, 'SELECT 1 / 0'))).catch(ignore)
      await transact(parent, (own) => insert(own, key).then(fail)).catch(ignore)
      await insert(db, key)
    }
    res.sendStatus(201)
  })

  check('parallel transactions commit', '201', 3, async ({ key }, res) => {
    await Promise.all([1, 2, 3].map(() => transact(db, (own) => insert(own, key))))
    res.sendStatus(201)
  })

  check('a rollback that took another write with it is no success', '500 internal_error', 0, async ({ key }, res) => {
    const [begun, written] = [createGate(), createGate()]
    const failing = transact(db, async () => { begun.open(); await written; fail() }).catch(ignore)
    await begun.then(() => insert(db, key)).then(written.open)
    await failing
    res.sendStatus(201)
  })

  check('a response from inside a transaction waits for all of it', '201', 2, ({ key }, res) => transact(db, async (own) => {
    await insert(own, key)
    res.sendStatus(201)
    await raw(own, 'SELECT pg_sleep(0.05)')
    await insert(own, key)
  }))

  check('a rollback after the response is no success', '500 internal_error', 0, ({ key, tx }, res) => transact(tx, async (own) => {
    await insert(own, key)
    res.sendStatus(201)
    fail()
  }))

  check('a swallowed database error is no success', '500 internal_error', 0, async ({ key }, res) => {
    await insert(db, key)
    await raw(db, 'SELECT 1 / 0').catch(ignore)
    res.sendStatus(201)
  })

  for (const command of ['COMMIT', 'SELECT 1; COMMIT', 'ROLLBACK']) {
    check(`${command} without BEGIN keeps nothing`, '500', 0, async ({ key }) => {
      await insert(db, key)
      await raw(db, command)
      await insert(db, key)
      fail()
    })
  }

  check('an isolation level is not silently weakened', '500', 0, async ({ key }, res) => {
    await insert(db, key)
    await transact(db, (own) => insert(own, key), true)
    res.sendStatus(201)
  })

  check('a write outside the transaction survives its rollback', '402', 1, async ({ key }, res) => {
    await insert(db, key)
    await outsideTransaction(() => insert(db, key))
    res.sendStatus(402)
  })

  test('a write past an unused transaction leaves the key in doubt', async (t) => {
    const send = await route(t, ({ key }) => insert(db, key).then(fail), true)
    const key = createKey()
    assert.deepEqual([await send(key), await send(key), await countRows(key)], ['500', '409 outcome_unknown', 1])
  })

  test('a write after the response works only if the handler cannot run again', async (t) => {
    for (const [status, outcomes, rows] of [[201, ['fulfilled', 'rejected'], 2], [503, ['rejected', 'rejected'], 0]]) {
      const [key, late] = [createKey(), createGate()]
      const send = await route(t, async ({ tx }, res) => {
        await insert(db, key)
        res.sendStatus(status)
        late.open([...await Promise.allSettled([insert(db, key)]), ...await Promise.allSettled([insert(tx, key)])])
      })
      assert.equal(await send(key), String(status))
      assert.deepEqual([(await late).map(({ status }) => status), await countRows(key)], [outcomes, rows])
    }
  })

  test('requests that continue in the same tick keep their own transactions', async (t) => {
    const [keys, together] = [Array.from({ length: 6 }, () => createKey()), createGate()]
    let waiting = 0
    const send = await route(t, async ({ key }, res) => {
      if (++waiting === keys.length) together.open()
      await together
      await Promise.all([insert(db, key), transact(db, (own) => insert(own, key))])
      res.sendStatus(keys.indexOf(key) % 2 ? 402 : 201)
    })
    await Promise.all(keys.map((key) => send(key)))
    assert.deepEqual(await Promise.all(keys.map(countRows)), [2, 0, 2, 0, 2, 0])
  })

  test('a full pool is reported as such and leaves the key free', async (t) => {
    const [small, started, finish, key] = [open(1), createGate(), createGate(), createKey()]
    t.after(() => close(small))
    const send = await route(t, async ({ tx }, res) => { await raw(tx, 'SELECT 1'); started.open(); await finish; res.sendStatus(201) }, small)
    const first = send(createKey())
    await started
    assert.equal(await send(key, { retry: false }), '503 server_busy')
    finish.open()
    assert.deepEqual([await first, await send(key)], ['201', '201'])
  })

  test('once and hold take a transaction and nothing else', async (t) => {
    const event = { scope: 'queue', key: `what? ${createKey()}` }
    await assert.rejects(once(db, event), /transaction blocks/)
    await transact(db, (own) => once(own, event).then(fail)).catch(ignore)
    assert.deepEqual([await transact(db, (own) => once(own, event)), await transact(db, (own) => once(own, event))], [true, false])
    const send = await route(t, async (claim, res) => {
      await claim.hold(claim.tx)
      res.sendStatus(await once(claim.tx, { scope: 'queue', key: claim.key }) ? 201 : 400)
    })
    assert.equal(await send(createKey()), '201')
  })
}

describe('data layers', { concurrency: true }, () => {
  for (const [name, layer] of Object.entries({ ...layers, subclassedPrisma })) describe(name, { concurrency: 1 }, () => testLayer(layer))
})

test("Prisma's batch transactions join too", async (t) => {
  const db = openPrisma(1)
  t.after(() => db.$disconnect())
  const send = await serve(t, guard.express({ scope: 'shop', transaction: db }), async (req, res) => {
    const data = { orderId: req.claim.key }
    const rows = await db.$transaction([db.purchase.create({ data }), db.purchase.create({ data })])
    res.sendStatus(rows.length === 2 && await db.purchase.findUnique({ where: { id: rows[1].id } }) ? 402 : 500)
  })
  const key = createKey()
  assert.deepEqual([await send(key), await countRows(key)], ['402', 0])
})

test("Drizzle's transaction() works on the claim.tx of the guard's own pool", async (t) => {
  const send = await serve(t, guard.express({ scope: 'shop', transaction: true }), async (req, res) => {
    await drizzle(req.claim.tx).transaction((tx) => layers.drizzle.insert(tx, req.claim.key))
    res.sendStatus(201)
  })
  const key = createKey()
  assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
})
