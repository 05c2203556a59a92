'use strict'
// Checks support for a common test setup: the test gives the application an open transaction as its client, and rolls it back
// afterwards.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Guard } = require('..')
const { useStandIn } = require('../lib/testing')
const { layers } = require('./layers')
const { countKeys, countRows, createKey, guard, serve, setEnvironment } = require('./support')

const ROLLBACK = new Error('the test has ended')

for (const name of ['pg', 'knex', 'drizzle', 'prisma']) {
  const { open, close, insert, raw, transact } = layers[name]

  test(`a transaction of ${name} keeps its fixtures, and its rollback removes rows and keys`, async (t) => {
    setEnvironment(t, { NODE_ENV: 'test' })
    const [db, fixture] = [open(1), createKey()]
    t.after(() => close(db))
    const keys = [fixture]
    await assert.rejects(transact(db, async (tx) => {
      const expectRows = (key, rows) => raw(tx, `SELECT 1 / (count(*) = ${rows})::int FROM purchases WHERE order_id = '${key}'`)
      const check = async (end, first, retry, rows) => {
        const key = createKey()
        const send = await serve(t, new Guard({ settingsFrom: tx }).express({ scope: 'shop', transaction: tx }), async (req, res) => {
          await expectRows(fixture, 1)
          await insert(req.claim.tx, key)
          await (name === 'pg' ? insert(tx, key) : transact(tx, (own) => insert(own, key)))
          res.status(await end()).send('body')
        })
        assert.deepEqual([await send(key), await send(key)], [first, retry])
        if (first !== '500') assert.equal(send.last.text, 'body')
        await expectRows(key, rows)
        keys.push(key)
      }
      await insert(tx, fixture)
      await check(() => 201, '201', '201 replay', 2)
      await check(() => 402, '402', '402 replay', 0)
      await check(() => raw(tx, 'SELECT 1 / 0'), '500', '500', 0)
      t.after(useStandIn())
      await check(() => 201, '201', '201', 4)
      await check(() => 402, '402', '402', 0)
      throw ROLLBACK
    }), ROLLBACK)
    for (const key of keys) assert.deepEqual([await countRows(key), await countKeys(key)], [0, 0])
  })
}

test('outside tests, an open transaction is refused', async (t) => {
  setEnvironment(t, { NODE_ENV: 'production' })
  const db = layers.knex.open(1)
  t.after(() => db.destroy())
  await db.transaction(async (tx) => assert.throws(() => guard.express({ scope: 'shop', transaction: tx }), /transaction must be/))
})
