'use strict'
// Tests commits on a server whose synchronous standby never connects.

const assert = require('node:assert/strict')
const { after, before, mock, test } = require('node:test')
const { Connection } = require('../lib/connection')
const { layers, subclassedPrisma } = require('./layers')
const { admin, countRows, createKey, guard, serve, waitUntil } = require('./support')

const calls = mock.method(Connection.prototype, 'run') // observes the guard's statements

/** @param {string[]} changes */
async function configure (...changes) {
  for (const change of changes) await admin.query(`ALTER SYSTEM ${change}`)
  await admin.query('SELECT pg_reload_conf()')
}

before(async () => {
  await configure('SET synchronous_commit = local', 'SET synchronous_standby_names = absent')
  await waitUntil(async () => (await admin.query('SHOW synchronous_standby_names')).rows[0].synchronous_standby_names)
  await admin.query('CHECKPOINT') // commits wait only after the checkpointer has read the setting
})
after(() => configure('RESET synchronous_standby_names', 'RESET synchronous_commit'))

for (const [name, { open, close, insert, raw }] of Object.entries({ ...layers, subclassedPrisma })) {
  test(`with ${name}, a commit whose wait for the standby was cancelled is confirmed again`, async (t) => {
    const [db, key] = [open(2), createKey()]
    t.after(() => close(db))
    const send = await serve(t, guard.express({ scope: 'shop', transaction: db }), async (req, res) => {
      await insert(db, key)
      await admin.query('INSERT INTO standby_waits VALUES ($1)', [key])
      await raw(db, `SET LOCAL application_name = '${key}'`)
      res.sendStatus(201)
    })
    const response = send(key)
    const cancel = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity
      WHERE wait_event = 'SyncRep' AND application_name = $1`
    await waitUntil(async () => (await admin.query(cancel, [key])).rowCount > 0)
    assert.deepEqual([await response, await countRows(key)], ['201', 1])
    const steps = calls.mock.calls.flatMap((call) => call.arguments[0])
    assert.ok(steps.some(({ values }) => values?.[1] === key && values.includes('ended')))
  })
}
