'use strict'
// Tests what docs/transactions.md says about work that outlives its handler.

const assert = require('node:assert/strict')
const { after, describe, test } = require('node:test')
const { outsideTransaction } = require('..')
const { useStandIn } = require('../lib/testing')
const { layers } = require('./layers')
const { countRows, createGate, createKey, guard, serve } = require('./support')

function testLayer ({ open, close, insert, raw }) {
  const db = open(4)
  after(() => close(db))
  const requireOrder = (order) => raw(db, `SELECT 1 / count(*)::int FROM purchases WHERE order_id = '${order}'`)

  for (const mode of ['with a key', 'without a key', 'under the stand-in']) {
    test(`${mode}, a query after the response finds the new order`, async (t) => {
      await db.ready
      if (mode === 'under the stand-in') t.after(useStandIn())
      const queries = []
      const send = await serve(t, guard.express({ scope: 'shop', transaction: db, optional: true }), async (_, res) => {
        const order = createKey()
        await insert(db, order)
        res.sendStatus(201)
        queries.push(requireOrder(order))
      })
      const responses = Array.from({ length: 10 }, () => send(mode === 'without a key' ? null : createKey()))
      assert.deepEqual([await Promise.all(responses), (await Promise.all(queries)).length], [Array(10).fill('201'), 10])
    })
  }

  test('a query that a job leaves behind finds its order', async () => {
    const [order, done] = [createKey(), createGate()]
    await guard.run('jobs', order, null, async () => {
      await insert(db, order)
      setImmediate(() => done.open(requireOrder(order)))
    }, { transaction: db })
    await done
  })

  test('work in outsideTransaction goes on after a rollback', async (t) => {
    const [order, responded, done] = [createKey(), createGate(), createGate()]
    const send = await serve(t, guard.express({ scope: 'shop', transaction: db }), async (_, res) => {
      await insert(db, order)
      done.open(outsideTransaction(() => responded.then(() => insert(db, order))))
      res.sendStatus(500)
    })
    assert.equal(await send(order), '500')
    await (responded.open() ?? done)
    assert.equal(await countRows(order), 1)
  })
}

for (const name of ['pg', 'knex', 'drizzle', 'prisma', 'typeorm']) describe(name, () => testLayer(layers[name]))
