'use strict'
// Cursors, streams and query objects on the handler's one connection.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const Cursor = require('pg-cursor')
const { FINISH_TIMEOUT } = require('../lib/connection')
const { layers } = require('./layers')
const { captureLog, countRows, createKey, guard, serve } = require('./support')

const SERIES = 'SELECT generate_series(1, 300)'
const BEHIND = /waited 10 seconds behind an open cursor or stream/

/** Opens a stream and reads its first row. Each returns a function that reads the rest. */
const openers = {
  async pg (db) {
    const client = await db.connect()
    const cursor = client.query(new Cursor(SERIES))
    await cursor.read(1)
    return () => cursor.read(1000).finally(() => client.release())
  },
  knex: async (db) => startReading(db.raw(SERIES).stream()),
  async typeorm (db) {
    const runner = db.createQueryRunner()
    const finish = await startReading(await runner.stream(SERIES))
    return () => finish().finally(() => runner.release())
  }
}

async function startReading (stream) {
  const rows = stream[Symbol.asyncIterator]()
  await rows.next()
  return async () => { while (!(await rows.next()).done); }
}

/** Runs a handler twice with one key, and expects one row. */
async function expectOneRow (t, { open, close }, handler) {
  const [db, key] = [open(2), createKey()]
  t.after(() => close(db))
  await db.ready
  const send = await serve(t, guard.express({ scope: 'shop', transaction: db }), async (req, res) => {
    await handler(db, key)
    res.sendStatus(201)
  })
  assert.deepEqual([await send(key), await send(key), await countRows(key)], ['201', '201 replay', 1])
}

/** Starts work, fires the first ten-second timer that it sets, and then calls resume. */
async function stall (t, start, resume) {
  const timers = t.mock.method(globalThis, 'setTimeout')
  const work = start()
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate)
  const first = timers.mock.calls.find((call) => call.arguments[1] === FINISH_TIMEOUT)
  timers.mock.restore()
  first?.arguments[0]()
  await resume?.()
  return work
}

for (const [name, openStream] of Object.entries(openers)) {
  const layer = layers[name]

  test(`${name}: a write behind a stream is logged once, and still runs`, async (t) => {
    const count = captureLog(t)
    await expectOneRow(t, layer, async (db, key) => {
      await stall(t, () => layer.insert(db, key), await openStream(db))
      assert.equal(count(BEHIND), 1)
      await stall(t, () => layer.raw(db, 'SELECT 1'), await openStream(db))
    })
    assert.equal(count(BEHIND), 1)
  })

  test(`${name}: a transaction behind a stream is logged`, async (t) => {
    const count = captureLog(t)
    await expectOneRow(t, layer, async (db, key) => {
      await stall(t, () => layer.transact(db, (tx) => layer.insert(tx, key)), await openStream(db))
    })
    assert.equal(count(BEHIND), 1)
  })

  test(`${name}: a stream behind a stream is logged`, async (t) => {
    const count = captureLog(t)
    await expectOneRow(t, layer, async (db, key) => {
      await (await stall(t, () => openStream(db), await openStream(db)))()
      await layer.insert(db, key)
    })
    assert.equal(count(BEHIND), 1)
  })

  test(`${name}: a slow write after a stream is not logged`, async (t) => {
    const count = captureLog(t)
    await expectOneRow(t, layer, async (db, key) => {
      await (await openStream(db))()
      await layer.raw(db, 'SELECT 1')
      await stall(t, () => layer.insert(db, key))
    })
    assert.equal(count(BEHIND), 0)
  })
}

const INSERT = 'INSERT INTO purchases (order_id) VALUES ($1)'

class Insert {
  #text = INSERT
  constructor (key, callback) { Object.assign(this, { values: [key], callback }) }
  get text () { return this.#text }
}

const queryArguments = {
  'takes its text from a private field': (key, callback) => [new Insert(key, callback)],
  'is frozen': (key, callback) => [Object.freeze({ text: INSERT, values: [], callback }), [key]]
}

for (const [trait, listArguments] of Object.entries(queryArguments)) {
  test(`a query object with a callback runs if it ${trait}`, async (t) => {
    await expectOneRow(t, layers.pg, async (db, key) => {
      const client = await db.connect()
      await new Promise((resolve, reject) => {
        client.query(...listArguments(key, (error) => error ? reject(error) : resolve()))
      })
      client.release()
    })
  })
}

test('a prepared statement runs again without its text', async (t) => {
  await expectOneRow(t, layers.pg, async (db, key) => {
    const [name, text] = ['insert', 'INSERT INTO purchases (order_id) SELECT $1::text WHERE $2']
    await db.query({ name, text, values: [key, false] })
    await db.query({ name, text: null, values: [key, true] })
  })
})
