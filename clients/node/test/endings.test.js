'use strict'
// Tests what a job without a transaction leaves behind for its retry.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Guard, InDoubtError, InProgressError, LeaseLostError } = require('..')
const { admin, captureLog, connectionString, createKey, passTime } = require('./support')

const LEASE = 3600
const guard = new Guard({ connectionString, claimTimeout: 60 })
const attempt = (key, work) => guard.run('jobs', key, null, work, { recovers: true, lease: LEASE })
const readRecovered = (claim) => claim.recovered

test("a retry's release keeps the doubt about the attempt before it", async (t) => {
  captureLog(t)
  const key = createKey()
  await attempt(key, async () => {
    await passTime(key, '2 hours')
    await attempt(key, (claim) => claim.release())
    assert.deepEqual(await attempt(key, readRecovered), { value: true, replayed: false })
  })
})

test('a success is not stored after hold has refused its transaction', async (t) => {
  captureLog(t)
  const [key, client] = [createKey(), await admin.connect()]
  t.after(() => client.release(true))
  await assert.rejects(attempt(key, async ({ hold }) => {
    await passTime(key, '2 hours')
    await assert.rejects(attempt(key, (claim) => claim.abandon()), InDoubtError)
    await client.query('BEGIN')
    await assert.rejects(hold(client), LeaseLostError)
    await client.query('ROLLBACK')
    return 'paid'
  }), InProgressError)
  assert.deepEqual(await attempt(key, readRecovered), { value: true, replayed: false })
})
