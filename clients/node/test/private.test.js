'use strict'
// Tests the private members of pg whose loss would break nothing else: the guard would silently become slower.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Pool } = require('pg')
const { Guard } = require('..')
const { watchStatus } = require('../lib/private')
const { admin, connectionString, createKey } = require('./support')

test('a direct connection prepares each statement once', async (t) => {
  const pool = new Pool({ connectionString, max: 1, idleTimeoutMillis: 0 })
  t.after(() => pool.end())
  const guard = new Guard({ pool, claimTimeout: 60 })
  for (let i = 0; i < 3; i++) await guard.run('jobs', createKey(), null, () => i)
  const { rows } = await pool.query('SELECT (generic_plans + custom_plans)::int AS runs FROM pg_prepared_statements')
  assert.deepEqual(rows, [{ runs: 3 }, { runs: 3 }])
})

test("a transaction's status is known without a query, also with a pg that does not keep it", async (t) => {
  const client = await admin.connect()
  t.after(() => client.release(true))
  const readers = [watchStatus(client), watchStatus({ connection: client.connection })]
  for (const [command, status] of [['BEGIN', 'T'], ['ROLLBACK', 'I']]) {
    await client.query(command)
    assert.deepEqual(readers.map((read) => read()), [status, status])
  }
})
