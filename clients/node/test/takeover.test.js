'use strict'
// Tests attempts that lose their claim's reply, or their key.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Guard, LeaseLostError, UnavailableError } = require('..')
const { Connection } = require('../lib/connection')
const { admin, captureLog, connectionString, countKeys, createKey, passTime, waitUntil } = require('./support')

const guard = new Guard({ connectionString, claimTimeout: 60 })

test('a claim whose reply is lost is cancelled, so that the retry runs as a first attempt', async (t) => {
  captureLog(t)
  const [{ run }, now] = [Connection.prototype, performance.now.bind(performance)]
  let skipped = 0
  t.mock.method(performance, 'now', () => now() + skipped)
  for (const transaction of [false, true]) {
    const key = createKey()
    const { mock } = t.mock.method(Connection.prototype, 'run', async function (...args) {
      const row = await run.apply(this, args)
      if (row?.outcome !== 'claimed') return row
      mock.restore()
      skipped += 60000
      throw new Error('the reply was lost')
    })
    const attempt = () => guard.run('jobs', key, null, ({ recovered }) => recovered, { transaction })
    await assert.rejects(attempt(), UnavailableError)
    await waitUntil(async () => await countKeys(key) === 0)
    assert.deepEqual(await attempt(), { value: false, replayed: false })
  }
})

test('a cancellation replaces a pool of dead connections', async (t) => {
  captureLog(t)
  const [key, used] = [createKey(), new Set()]
  const own = new Guard({ connectionString, claimTimeout: 10, max: 16, application_name: key })
  t.after(() => own.close())
  const [{ run }, now] = [Connection.prototype, performance.now.bind(performance)]
  let skipped = 0
  t.mock.method(performance, 'now', () => now() + skipped)
  const { mock } = t.mock.method(Connection.prototype, 'run', async function (steps, deadline) {
    // The shared guard may still be cancelling the previous test's claims, and its connections must stay alive.
    if (this.client.connectionParameters.application_name === key) used.add(this.client)
    const row = await run.call(this, steps, deadline)
    if (!steps[0].values.includes(key)) return row
    mock.restore()
    for (const client of used) client.connection.stream.write = () => true
    skipped += 60000
    throw new Error('the reply was lost')
  })
  const attempt = (name) => own.run('jobs', name, null, ({ recovered }) => recovered)
  await Promise.all(Array.from({ length: 16 }, () => attempt(createKey())))
  assert.ok(used.size >= 16, 'the pool must have more connections than the cancellations can test in a minute')
  await assert.rejects(attempt(key), UnavailableError)
  assert.equal(await countKeys(key), 1)
  await waitUntil(async () => await countKeys(key) === 0)
  assert.deepEqual(await attempt(key), { value: false, replayed: false })
})

test('hold throws after another attempt has taken the key over', async (t) => {
  captureLog(t)
  const [key, client] = [createKey(), await admin.connect()]
  t.after(() => client.release(true))
  const attempt = (work) => guard.run('jobs', key, null, work, { recovers: true, lease: 3600 })
  await assert.rejects(attempt(async ({ hold }) => {
    await passTime(key, '2 hours').then(() => attempt(() => 'second'))
    await client.query('BEGIN').then(() => hold(client)).finally(() => client.query('ROLLBACK'))
  }), LeaseLostError)
})

test("a success that comes after a takeover gets the other attempt's result", async (t) => {
  captureLog(t)
  for (const transaction of [false, true]) {
    const key = createKey()
    const attempt = (work) => guard.run('jobs', key, null, work, { recovers: true, lease: 3600, transaction })
    const result = await attempt(async () => {
      await passTime(key, '2 hours').then(() => attempt(() => 'second'))
      return 'first'
    })
    assert.deepEqual(result, { value: 'second', replayed: true })
  }
})
