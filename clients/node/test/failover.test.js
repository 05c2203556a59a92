'use strict'
// Tests the guard's own connections when a host is silent or read-only, or cannot be named.

const assert = require('node:assert/strict')
const dns = require('node:dns')
const { once } = require('node:events')
const net = require('node:net')
const { test } = require('node:test')
const { inspect } = require('node:util')
const { Worker } = require('node:worker_threads')
const { Client, Pool } = require('pg')
const { Guard, InProgressError, UnavailableError } = require('..')
const { OwnPool } = require('../lib/pool')
const { startPasswordRelay } = require('./relay')
const {
  admin, captureLog, connectionString, createGate, createKey, guard: writable, serve, waitUntil
} = require('./support')

/** Returns a guard whose connections are read-only, until `state.options` is cleared for new ones. */
function openReadOnly (t, max) {
  const state = { options: '-c default_transaction_read_only=on', opened: 0, name: createKey() }
  class Counted extends Client {
    constructor (settings) {
      super({ ...settings, options: state.options, application_name: state.name })
      state.opened++
    }
  }
  const guard = new Guard({ connectionString, max, claimTimeout: 60, Client: Counted })
  t.after(() => guard.close())
  return [guard, state]
}

const listBackends = async (name) =>
  (await admin.query('SELECT pid FROM pg_stat_activity WHERE application_name = $1', [name])).rows.map(({ pid }) => pid)

for (const transaction of [false, true]) {
  test(`with transaction ${transaction}, a full pool replays until a host takes writes, and then moves`, async (t) => {
    const [[guard, state], stored] = [openReadOnly(t, 3), createKey()]
    const run = (key) => guard.run('jobs', key, null, () => 1, { transaction })
    await writable.run('jobs', stored, null, () => 1, { transaction })
    await Promise.all([stored, stored, stored].map(run))
    const old = await listBackends(state.name)
    const waiting = run(createKey())
    await waitUntil(() => state.opened >= 3 + 2) // the first probe has ended
    assert.equal((await run(stored)).replayed, true)
    const countOld = async () => (await listBackends(state.name)).filter((pid) => old.includes(pid)).length
    assert.equal(await countOld(), 3)
    state.options = ''
    assert.equal((await waiting).replayed, false)
    await waitUntil(async () => await countOld() === 0)
  })
}

for (const transaction of [false, true]) {
  // Each cancellation would be retried for a minute, and they would crowd out renewals and replays.
  test(`with transaction ${transaction}, a claim that was refused as read-only is not cancelled`, async (t) => {
    const [guard, state] = openReadOnly(t, 1)
    const [timers, now, errors] = [t.mock.method(globalThis, 'setTimeout'), performance.now.bind(performance), []]
    t.mock.method(OwnPool.prototype, 'noteError', (error) => {
      if (errors.push(error.code) === 3) t.mock.method(performance, 'now', () => now() + 120000) // ends the tries
    })
    captureLog(t)
    await assert.rejects(guard.run('jobs', state.name, null, assert.fail, { transaction }), UnavailableError)
    assert.deepEqual(errors, ['25006', '25006', '25006'])
    assert.deepEqual(timers.mock.calls.filter((call) => String(call.arguments[0]).includes('#cancel')), [])
  })
}

test('guard.once leaves a read-only host', async (t) => {
  const [guard, state] = openReadOnly(t, 1)
  const deliver = () => guard.once({ scope: 'jobs', key: createKey() }, () => {}).catch((error) => error.code)
  assert.equal(await deliver(), '25006')
  state.options = ''
  await waitUntil(async () => await deliver() === true)
})

/** Makes a port drop packets: nothing accepts its connections, and their queue is full. */
async function silence (t, host, port) {
  const blocked = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(`const { parentPort, workerData: { blocked, ...address } } = require('node:worker_threads')
    require('node:net').createServer().listen({ ...address, backlog: 1 }, () => {
      parentPort.postMessage('listening')
      Atomics.wait(blocked, 0, 0)
    })`, { eval: true, workerData: { blocked, host, port } })
  t.after(() => worker.terminate())
  await once(worker, 'message')
  for (let i = 0; i < 2; i++) {
    const socket = net.connect(port, host).on('error', () => {})
    t.after(() => { socket.destroy() })
    await once(socket, 'connect')
  }
}

test("if a name's first address is silent, a route works and a slow job runs once", async (t) => {
  const { user, database, password } = new Client({ connectionString })
  const { host, port } = await startPasswordRelay(t, () => password || 'any')
  await silence(t, '127.0.0.2', port)
  const { lookup } = dns
  const addresses = ['127.0.0.2', host].map((address) => ({ address, family: 4 }))
  t.mock.method(dns, 'lookup', (name, options, done) =>
    name === 'db.test' ? process.nextTick(done, null, addresses) : lookup(name, options, done))
  t.mock.timers.enable({ apis: ['setInterval'] })
  const settings = { host: 'db.test', port, user, database, password: password || 'any' }
  const pool = new Pool({ ...settings, max: 1 })
  const [guard, key, inserted] = [new Guard({ settingsFrom: pool, claimTimeout: 60 }), createKey(), createGate()]
  t.after(() => Promise.all([guard.close(), pool.end()]))
  const send = await serve(t, guard.express({ scope: 'shop' }), (req, res) => res.sendStatus(201))
  assert.deepEqual([await send(key), await send(key)], ['201', '201 replay'])

  const finish = createGate()
  const work = () => pool.query('SELECT').then(() => inserted.open() ?? finish)
  const running = guard.run('jobs', key, null, work, { transaction: pool, lease: 600 })
  await inserted
  await admin.query('UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = $1', [key])
  t.mock.timers.tick(200000)
  await waitUntil(async () => (await admin.query('SELECT FROM guard.renewals WHERE key = $1', [key])).rowCount > 0)
  await assert.rejects(guard.run('jobs', key, null, assert.fail, { transaction: true }), InProgressError)
  finish.open()
  await running
})

test('no error shows the password of a malformed URL', async (t) => {
  const count = captureLog(t)
  class Older extends Client { // Older versions of pg let Node's own error through.
    constructor (settings) {
      super({ connectionString: new URL(settings.connectionString).href })
    }
  }
  for (const options of [{}, { Client: Older }]) {
    const guard = new Guard({ connectionString: 'postgres://shop:top/secret@127.0.0.1/shop', ...options })
    const calls = [guard.purge(), guard.check(), guard.install(), guard.run('jobs', '1', null, assert.fail)]
    for (const { reason } of await Promise.allSettled(calls)) {
      assert.match(inspect(reason, { depth: 9 }), /Invalid URL/)
      assert.doesNotMatch(inspect(reason, { depth: 9 }), /secret/)
    }
  }
  assert.equal(count(/secret/), 0)
})
