'use strict'
// Tests when the handler's transaction gets its connection and its snapshot, and that a claim leaves the connection in a clean state.

const assert = require('node:assert/strict')
const { describe, test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { Guard } = require('..')
const { layers, subclassedPrisma } = require('./layers')
const { admin, captureLog, connectionString, countKeys, countRows, createGate, createKey, createName, createSender, guard, serve, startProgram, waitUntil } = require('./support')

const scope = 'shop'
const route = (t, options, handler, own = guard) => serve(t, own.express({ scope, ...options }), async (req, res) => {
  const result = await handler(req.claim)
  res.sendStatus(typeof result === 'number' ? result : 201)
})
const withSetting = (setting) => ({ connectionString, options: `-c ${setting.replace(' ', '\\ ')}` })
const REPEATABLE = withSetting('default_transaction_isolation=repeatable read')
const sendTogether = (send, count) => Promise.all(Array.from({ length: count }, () => send(createKey())))

/** Returns a function whose calls all block until it has been called count times. */
function createBarrier (count) {
  const gate = createGate()
  return () => {
    if (--count === 0) gate.open()
    return gate
  }
}

async function createTable (amount) {
  const table = createName('ledger')
  await admin.query(`CREATE TABLE ${table} AS SELECT ${amount} AS amount; ALTER TABLE ${table} ALTER amount SET NOT NULL`)
  return [table, async () => Number((await admin.query(`SELECT sum(amount) FROM ${table}`)).rows[0].sum)]
}

function connect (t, { open, close }, max, settings) {
  const db = open(max, settings)
  t.after(() => close(db))
  return db
}

function testSnapshot (layer) {
  const { raw, transact } = layer

  test("a LOCK before the handler's first query gives it a current snapshot", async (t) => {
    const [db, [table, sum]] = [connect(t, layer, 4, REPEATABLE), await createTable(100)]
    const holder = await admin.connect()
    await holder.query(`BEGIN; LOCK TABLE ${table}`)
    const send = await route(t, { transaction: db }, () => transact(db, async (tx) => {
      await raw(tx, "SET LOCAL lock_timeout = '5min'")
      await raw(tx, `LOCK TABLE ${table} IN SHARE ROW EXCLUSIVE MODE`)
      await raw(tx, `INSERT INTO ${table} SELECT CASE WHEN sum(amount) >= 100 THEN -100 END FROM ${table}`)
    }).catch(() => 402))
    const responses = sendTogether(send, 4)
    await waitUntil(async () => (await admin.query('SELECT FROM pg_locks WHERE relation = $1::regclass AND NOT granted', [table])).rowCount === 4)
    await holder.query('COMMIT').finally(() => holder.release())
    assert.deepEqual([(await responses).sort(), await sum()], [['201', '402', '402', '402'], 0])
  })

  test('eight buyers who pay before they write are each charged once', async (t) => {
    const [db, [table, sum], pay] = [connect(t, layer, 8, REPEATABLE), await createTable(8), createBarrier(8)]
    let charges = 0
    const send = await route(t, { transaction: db }, async () => {
      const turn = charges++
      await pay()
      await waitUntil(async () => await sum() <= 8 - turn)
      await raw(db, `UPDATE ${table} SET amount = amount - 1`)
    })
    assert.deepEqual([await sendTogether(send, 8), charges, await sum()], [Array(8).fill('201'), 8, 0])
  })

  test('the handler runs at the top level of its transaction, after its claim has committed', async (t) => {
    const [db, key] = [connect(t, layer, 1, REPEATABLE), createKey()]
    const send = await route(t, { transaction: db }, () => transact(db, async (tx) => {
      assert.equal(await countKeys(key), 1)
      await layer.insert(tx, key)
      await raw(tx, 'SELECT pg_export_snapshot()')
      await raw(tx, `SELECT 1 / (xmin = pg_current_xact_id()::xid)::int FROM purchases WHERE order_id = '${key}'`)
    }))
    assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
  })

  test('no spelling of COMMIT or ROLLBACK keeps a row', async (t) => {
    const db = connect(t, layer, 1)
    for (const commands of [
      ['/* note */ COMMIT'], ['-- note\rEnd work'], ['SELECT 1;\f\tcommit and chain'], ['SELECT 1; ABORT'],
      ['SAVEPOINT own', 'ROLLBACK TO own; COMMIT'], ['SAVEPOINT own', 'SELECT 1 / 0', 'ROLLBACK TO own', 'SELECT 1; COMMIT']
    ]) {
      const key = createKey()
      const send = await route(t, { transaction: db }, async () => {
        await layer.insert(db, key)
        for (const command of commands) await raw(db, command).catch(() => {})
      })
      assert.deepEqual([await send(key), await countRows(key)], ['500 internal_error', 0], commands.join())
    }
  })

  test('without a key, a swallowed database error is no success', async (t) => {
    const db = connect(t, layer, 1)
    const send = await route(t, { transaction: db, optional: true }, () => raw(db, 'SELECT 1 / 0').catch(() => {}))
    assert.equal(await send(null), '500 internal_error')
  })
}

function testConnection (layer) {
  const { insert, raw, transact } = layer

  test('a slow provider holds no connection', async (t) => {
    const [db, paying, paid] = [connect(t, layer, 1), createBarrier(26), createGate()]
    const send = await route(t, { transaction: db }, async ({ key }) => {
      await paying().then(() => paid)
      await insert(db, key)
    })
    const responses = sendTogether(send, 25)
    await paying()
    await raw(db, 'SELECT 1')
    paid.open()
    assert.deepEqual(await responses, Array(25).fill('201'))
  })

  test('a provider call may outlast the idle timeout', async (t) => {
    const [db, key] = [connect(t, layer, 1, withSetting('idle_in_transaction_session_timeout=1000')), createKey()]
    const send = await route(t, { transaction: db }, () => transact(db, (tx) => sleep(1600).then(() => insert(tx, key))))
    assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
  })

  test("the handler's first transaction can raise the isolation level, also when it retries, but not lower it", async (t) => {
    const check = (tx) => raw(tx, "SELECT 1 / (current_setting('transaction_isolation') = 'serializable')::int")
    const [db, strict] = [connect(t, layer, 1), connect(t, layer, 1, REPEATABLE)]
    const send = await route(t, { transaction: db }, async () => {
      for (let i = 0; i < 2; i++) await assert.rejects(transact(db, (tx) => check(tx).then(() => Promise.reject(new Error('retry'))), true), /retry/)
      await transact(db, check, true)
    })
    const lower = await route(t, { transaction: strict }, () => raw(strict, 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED'))
    assert.deepEqual([await send(createKey()), await lower(createKey())], ['201', '500'])
  })

  test('nothing follows a transaction that the handler has replaced', async (t) => {
    const [db, key] = [connect(t, layer, 1), createKey()]
    const send = await route(t, { transaction: db }, async () => {
      await raw(db, '/* own */ ROLLBACK AND CHAIN').catch(() => {})
      await insert(db, key)
      await raw(db, '/* own */ COMMIT')
    })
    assert.deepEqual([await send(key), await countRows(key)], ['500', 0])
  })

  test('a role that the handler sets ends with its transaction, and may be the only one with privileges', async (t) => {
    for (const inherit of ['INHERIT', 'NOINHERIT']) {
      const [username, role] = [createName('login'), createName('shop')]
      await admin.query(`CREATE ROLE ${role} IN ROLE payonce_app; CREATE ROLE ${username} LOGIN ${inherit} PASSWORD 'secret' IN ROLE ${role}`)
      const db = connect(t, layer, 1, { connectionString: Object.assign(new URL(connectionString), { username, password: 'secret' }).href })
      for (const status of [402, 201]) {
        const [key, handler] = [createKey(), t.mock.fn(() => raw(db, `SET LOCAL ROLE ${role}`).then(() => status))]
        const send = await route(t, { transaction: db }, handler)
        assert.deepEqual([await send(key), await send(key), handler.mock.callCount()], [`${status}`, `${status} replay`, 1])
      }
    }
  })
}

describe('data layers', { concurrency: true }, () => {
  for (const name of ['pg', 'knex', 'drizzle', 'prisma', 'typeorm']) {
    describe(name, { concurrency: 1 }, () => {
      testSnapshot(layers[name])
      testConnection(layers[name])
    })
  }
  describe('another Prisma adapter', { concurrency: 1 }, () => testSnapshot(subclassedPrisma))
})

test('routes with different leases do not run one key together', async (t) => {
  const [started, finish, key] = [createGate(), createGate(), createKey()]
  const handler = t.mock.fn(() => { started.open(); return finish })
  const first = (await route(t, { transaction: true, lease: 60 }, handler))(key)
  await started
  const duplicate = await (await route(t, { transaction: true, lease: 120 }, handler))(key, { retry: false })
  finish.open()
  assert.deepEqual([duplicate, await first, handler.mock.callCount()], ['409 key_in_progress', '201', 1])
})

test('after a crash, the retry must repeat the body and knows that it recovers', async (t) => {
  const program = `const guard = new (require('..').Guard)({ connectionString: process.env.DATABASE_URL, claimTimeout: 60 })
    const server = require('express')().post('/', guard.express({ scope: 'shop', transaction: true }), () => process.kill(process.pid, 'SIGKILL'))
      .listen(0, '127.0.0.1', () => console.log(server.address().port))`
  const [url, key] = [await startProgram(t, ['-e', program]), createKey()]
  await assert.rejects(createSender(url)(key))
  const send = await route(t, { transaction: true }, ({ recovered }) => recovered ? 200 : 201)
  assert.equal(await send(key, { retry: false }), '409 key_in_progress')
  await admin.query('UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = $1', [key])
  assert.deepEqual([await send(key, { body: { sent: 'later' } }), await send(key)], ['422 key_reused', '200'])
})

test("a route with a transaction needs no connection of the guard's", async (t) => {
  const [db, unreachable] = [connect(t, layers.pg, 1), new Guard({ settingsFrom: { totalCount: 0, connect () {}, get options () { return assert.fail('connected') } } })]
  for (const options of [{}, { recovers: true }, { durableClaim: true }]) {
    for (const status of [201, 402]) {
      const [key, send] = [createKey(), await route(t, { transaction: db, ...options }, ({ key }) => layers.pg.insert(db, key).then(() => status), unreachable)]
      assert.deepEqual([await send(key), await send(key)], [`${status}`, `${status} replay`])
    }
  }
})

test('a handler that gets no connection releases its key, and cannot succeed without its write', async (t) => {
  captureLog(t)
  for (const [end, summary] of [[(error) => Promise.reject(error), '500'], [() => 201, '500 internal_error']]) {
    const [db, key] = [layers.pg.open(1), createKey()]
    t.after(() => db.end())
    const checkOut = t.mock.method(db, 'connect')
    let runs = 0
    const send = await route(t, { transaction: db }, async () => {
      await waitUntil(() => db.idleCount === 1) // the connection that made the claim is back in the pool
      if (++runs === 1) checkOut.mock.mockImplementationOnce(() => Promise.reject(new TypeError('refused')))
      return layers.pg.insert(db, key).then(() => 201, end)
    })
    assert.deepEqual([await send(key), await send(key), await countRows(key)], [summary, '201', 1])
  }
})

test('a write that the handler does not await commits with the response', async (t) => {
  const [db, key] = [connect(t, layers.pg, 1, { connectionString, maxUses: 1 }), createKey()]
  const send = await serve(t, guard.express({ scope, transaction: db }), (req, res) => {
    layers.pg.insert(db, key)
    res.sendStatus(201)
  })
  assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
})

test('a transaction that began with the claim and was never used leaves none open in the pool', async (t) => {
  const db = connect(t, layers.pg, 1)
  const { rows: [{ pid }] } = await db.query('SELECT pg_backend_pid() AS pid')
  const isIdle = async () => (await admin.query("SELECT FROM pg_stat_activity WHERE pid = $1 AND state = 'idle'", [pid])).rowCount === 1
  captureLog(t)
  for (const [handler, status] of [[() => 201, 201], [() => 402, 402], [() => db.connect().then((client) => waitUntil(isIdle).then(client.release)), 201]]) {
    const [send, key] = [await route(t, { transaction: db }, handler), createKey()]
    for (const [body, summary] of [[1, `${status}`], [1, `${status} replay`], [2, '422 key_reused']]) {
      assert.equal(await send(key, { body: { body } }), summary)
      await waitUntil(() => db.idleCount === 1)
      assert.ok(await isIdle())
    }
  }
})

test('a connection that is lost before the first statement is replaced', async (t) => {
  const [db, key] = [connect(t, layers.pg, 1), createKey()]
  const send = await route(t, { transaction: db }, async () => {
    const client = await db.connect()
    await admin.query('SELECT pg_terminate_backend($1, 60000)', [client.processID])
    await layers.pg.insert(client, key).finally(() => client.release())
  })
  assert.deepEqual([await send(key), await countRows(key)], ['201', 1])
})

test("the guard's queries survive a wrapper's shallow copy, and pg without getTransactionStatus", async (t) => {
  const [db, key] = [connect(t, layers.pg, 1), createKey()]
  const texts = []
  db.on('connect', (client) => {
    const query = client.query.bind(client)
    client.getTransactionStatus = undefined
    client.query = (config, ...rest) => {
      texts.push(config.text ?? config)
      return query(typeof config === 'string' ? config : { ...config }, ...rest)
    }
  })
  const send = await route(t, { transaction: db }, ({ key }) => layers.pg.insert(db, key).then(() => 201))
  assert.deepEqual([await send(key), await send(key), await countRows(key)], ['201', '201 replay', 1])
  texts.length = 0
  await send(createKey())
  assert.equal(texts.length, 3, 'the claim with BEGIN, the INSERT, and the response with COMMIT')
})
