'use strict'
// Tests an installation for a role of its own, its check and its purge.

const assert = require('node:assert/strict')
const { execFile } = require('node:child_process')
const { before, test } = require('node:test')
const { promisify } = require('node:util')
const { Guard, sql } = require('..')
const { guard_version: version, statements } = require('../lib/contract.json')
const { layers } = require('./layers')
const { admin, captureLog, connectionString, createKey, createName, waitUntil } = require('./support')

const [schema, role] = [createName('own'), createName('guard.Shop')]
const url = Object.assign(new URL(connectionString), { username: role, password: 'secret' }).href
const guard = new Guard({ connectionString: url, schema, claimTimeout: 60 })
const command = (...args) =>
  promisify(execFile)(process.execPath, [require.resolve('../lib/cli'), ...args, '--schema', schema])
const setVersion = (number) =>
  admin.query(`CREATE OR REPLACE FUNCTION ${schema}.version() RETURNS int LANGUAGE sql AS 'SELECT ${number}'`)

before(async () => {
  await admin.query(`CREATE ROLE "${role}" LOGIN PASSWORD 'secret'`)
  await command('install', '--role', role)
})

test('only the named role gets access', async () => {
  assert.equal((await guard.run('jobs', 'kept', null, () => 1)).value, 1)
  const usage = await admin.query("SELECT WHERE has_schema_privilege('payonce_app', $1, 'USAGE')", [schema])
  assert.equal(usage.rowCount, 0)
  for (const role of ['', "a'b", 'a$&', 'a\n', '茶'.repeat(22), 7]) {
    assert.throws(() => sql(schema, { role }), /invalid role/)
  }
})

test('a role without access is told the step', async (t) => {
  const stranger = new Guard({ connectionString: url })
  t.after(() => stranger.close())
  await assert.rejects(stranger.check(), /permission denied.*SELECT guard.grant_access\('ROLE'\)$/)
})

test('check reports expired keys, and purge deletes all of them and no other', async (t) => {
  const count = captureLog(t)
  await admin.query(`SELECT ${schema}.once('queue', i::text) FROM generate_series(0, 1500) AS i;
    UPDATE ${schema}.idempotency_keys SET expires_at = now() - interval '90 days' WHERE scope = 'queue' AND key <> '0'`)
  await guard.check()
  assert.deepEqual([count(/warning: .*purge/i), await guard.purge(), (await command('purge')).stdout], [1, 1500, '0\n'])
})

// The check for overdue notes reads only keys that expired more than two days ago.
const addExpired = (count) => admin.query(`
  SELECT ${schema}.once('old', '0');
  INSERT INTO ${schema}.idempotency_keys SELECT copy.*
    FROM ${schema}.idempotency_keys AS k, generate_series(1, ${count}) AS i,
         jsonb_populate_record(k,
           jsonb_build_object('key', i, 'expires_at', now() - make_interval(days => 9, secs => i))) AS copy
   WHERE k.scope = 'old' AND k.key = '0'`)

test('while a snapshot is open, ten times the keys cost at most twelve times the index entries', async (t) => {
  const countReads = async () => {
    const sessions = 'SELECT FROM pg_stat_activity WHERE application_name = $1'
    await waitUntil(async () => (await admin.query(sessions, [schema])).rowCount === 0) // they report when they end
    const reads = 'SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE schemaname = $1'
    return Number((await admin.query(reads, [schema])).rows[0].sum)
  }
  const [purger, reads] = [new Guard({ connectionString: url, schema, application_name: schema }), []]
  for (const count of [3000, 30000]) {
    await admin.query(`VACUUM ${schema}.idempotency_keys`)
    await addExpired(count)
    const backup = await admin.connect()
    await backup.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT')
    const before = await countReads()
    assert.equal(await purger.purge().finally(() => backup.release(true)), count)
    reads.push(await countReads() - before)
  }
  t.diagnostic(`index entries: ${reads}`)
  assert.ok(reads[0] >= 3000 && reads[1] <= 12 * reads[0] && reads[1] < 1.5 * 30000, String(reads))
})

test('a role that may call only purge_expired still purges', async () => {
  await addExpired(1001)
  await admin.query(`REVOKE ALL ON FUNCTION ${schema}.purge_batch FROM "${role}"`)
  assert.equal(await guard.purge(), 1001)
  await admin.query(`SELECT ${schema}.grant_access($1)`, [role])
})

test('check and purge report overdue notes, and purge works if it cannot look', async (t) => {
  const count = captureLog(t)
  await admin.query(`SELECT ${schema}.open_request_with_note('jobs', 'noted', 'RUN', sha256(''), p_note => '{}');
    UPDATE ${schema}.idempotency_keys SET deadline = now() - interval '5 hours' WHERE key = 'noted'`)
  assert.match((await command('check', '--database-url', url)).stderr, /overdue for reconciling \(1\)/)
  assert.deepEqual([await guard.purge(), count(/overdue for reconciling \(1\)/)], [0, 1])
  await admin.query(`REVOKE ALL ON FUNCTION ${schema}.check_installation FROM "${role}"`)
  assert.deepEqual([await guard.purge(), count(/could not look for keys/)], [0, 1])
  await admin.query(`SELECT ${schema}.grant_access($1)`, [role])
})

test('an error in the installation fails the command, but not the call', async (t) => {
  const count = captureLog(t)
  await command('check', '--database-url', url)
  await admin.query(`REVOKE ALL ON FUNCTION ${schema}.renew_request FROM "${role}"`)
  await assert.rejects(command('check', '--database-url', url), { code: 1, stderr: /error: .*renew_request/ })
  await guard.check()
  assert.equal(count(/error: .*renew_request/), 1)
})

test('every kind of claim refuses older SQL at once, and installing over newer SQL changes nothing', async (t) => {
  captureLog(t)
  const [pool, fixture] = [layers.pg.open(1), await admin.connect()]
  t.after(() => fixture.release(true) ?? pool.end())
  const required = Number(/require_version\((\d+)\)/.exec(statements.claim)[1])
  await setVersion(required - 1).then(() => fixture.query('BEGIN'))
  for (const transaction of [false, pool, fixture]) {
    await assert.rejects(guard.run('jobs', createKey(), null, () => {}, { transaction }), /this package needs version/)
  }
  await setVersion(version + 1).then(() => command('install'))
  assert.deepEqual((await admin.query(`SELECT ${schema}.version()`)).rows, [{ version: version + 1 }])
})
