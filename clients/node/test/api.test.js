'use strict'
// Tests the parts of the package's API that the HTTP scenarios cannot reach.

const assert = require('node:assert/strict')
const { randomUUID } = require('node:crypto')
const { test } = require('node:test')
const { Client, Pool } = require('pg')
const { Guard, sql } = require('..')
const { connectionString, setEnvironment } = require('./support')

test('invalid options fail at startup', (t) => {
  setEnvironment(t, { NODE_ENV: 'production' })
  const pool = new Pool({ connectionString })
  assert.throws(() => new Guard({ pool: new Client() }), /needs a pg.Pool/)
  assert.throws(() => new Guard({ connectionString: undefined }), /connectionString/)
  for (const scope of [undefined, null, '', {}, NaN]) assert.throws(() => new Guard({ pool }).express({ scope }), /scope is required/)
  assert.throws(() => new Guard({ pool }).express({ scope: 'shop', limit: '1mb' }), RangeError)
  assert.throws(() => new Guard({ pool }).express({ scope: 'shop', key: 'request_no' }), /must be functions/)
  assert.throws(() => new Guard({ pool }).express({ scope: 'shop', transaction: new Client() }), /transaction must be/)
  assert.throws(() => new Guard({ settingsFrom: new Client() }), /settingsFrom must be/)
  assert.throws(() => new Guard({ pool, settingsFrom: pool }), /not both/)
  assert.throws(() => sql('a; b'), /invalid schema/)
})

test('idle connections are kept', async (t) => {
  const guard = new Guard({ connectionString })
  t.after(() => guard.close())
  async function findSession () {
    let pid
    await guard.once({ scope: 'queue', key: randomUUID() }, async (tx) => { pid = (await tx.query('SELECT pg_backend_pid() AS pid')).rows[0].pid })
    return pid
  }
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const first = await findSession()
  t.mock.timers.tick(86400000)
  assert.equal(await findSession(), first)
})

test('a swallowed error is no commit, and an ended transaction is unusable', async (t) => {
  const guard = new Guard({ connectionString })
  t.after(() => guard.close())
  const event = { scope: 'queue', key: 'swallowed' }
  await assert.rejects(guard.once(event, (tx) => tx.query('SELECT 1 / 0').catch(() => {})), /aborted/)
  await assert.rejects(guard.once(event, (tx) => tx.query('ROLLBACK')), /payonce_transaction/)
  await assert.rejects(guard.once(event, (tx) => tx.query('ROLLBACK').then(() => tx.query('SELECT 1'))), /has ended/)
  let leaked
  assert.equal(await guard.once(event, (tx) => { leaked = tx }), true)
  assert.throws(() => leaked.query('SELECT 1'), /has ended/)
})
