'use strict'
// Tests installation, startup and shutdown, and the errors for setups that cannot work.

const assert = require('node:assert/strict')
const { execFile } = require('node:child_process')
const { once: onceEvent } = require('node:events')
const { mkdtemp, rm } = require('node:fs/promises')
const net = require('node:net')
const { tmpdir } = require('node:os')
const { test } = require('node:test')
const { promisify } = require('node:util')
const { Post } = require('@nestjs/common')
const { Client } = require('pg')
const { Sequelize } = require('sequelize')
const { DataSource } = require('typeorm')
const { Guard, once } = require('..')
const { guard_version: needed } = require('../lib/contract.json')
const { Idempotent } = require('../lib/nestjs')
const { layers } = require('./layers')
const { defineController, startNest } = require('./nest')
const { admin, captureLog, connectionString, createGate, createKey, createName, guard, modules, serve, waitUntil } = require('./support')

const scope = 'shop'
const create = (req, res) => res.sendStatus(201)
const runNode = (...args) => promisify(execFile)(process.execPath, args)
const countSessions = async (column, name) => (await admin.query(`SELECT FROM pg_stat_activity WHERE ${column} = $1`, [name])).rowCount

function changeUrl (changes) {
  return Object.assign(new URL(connectionString), changes).href
}

function startApp (t, own, options) {
  class Charges {
    create () {}
  }
  return startNest(t, { controllers: [defineController(Charges, { create: [Post(), Idempotent({ scope, ...options })] })], providers: [{ provide: Guard, useValue: own }] })
}

test('missing or old SQL is named by check, at the start of NestJS and for each request', async (t) => {
  const [count, schema, pool] = [captureLog(t), createName('old'), layers.pg.open(1)]
  const own = new Guard({ connectionString, schema, claimTimeout: 60 })
  t.after(() => pool.end())
  for (const [install, message] of [
    ['SELECT', new RegExp(`${schema} does not have .* version ${needed}`)],
    [`CREATE SCHEMA ${schema}; CREATE FUNCTION ${schema}.version() RETURNS int RETURN 9`, new RegExp(`${schema} has version 9 .* version ${needed}`)]
  ]) {
    await admin.query(install)
    await assert.rejects(own.check(), message)
    await assert.rejects(runNode(require.resolve('../lib/cli'), 'check', '--schema', schema), ({ stderr }) => message.test(stderr))
    for (const transaction of [false, pool]) assert.equal(await (await startApp(t, own, { transaction })).send(createKey()), '500 internal_error')
    assert.equal(count(message), 4)
  }
  await guard.check()
})

test('another database is named at startup, and the guard connects nowhere', async (t) => {
  const [count, connect] = [captureLog(t), t.mock.method(Client.prototype, 'connect', () => assert.fail('connected'))]
  const knex = require('knex')({ client: 'better-sqlite3', connection: { filename: ':memory:' }, useNullAsDefault: true })
  t.after(() => knex.destroy())
  const message = /needs PostgreSQL, but the database is (better-sqlite3|sqlite3?|mysql);/
  for (const client of [knex, new DataSource({ type: 'better-sqlite3', database: ':memory:' }), 'file:./test.db', connectionString.replace(/^\w+/, 'mysql')]) {
    const logged = count(message)
    const own = new Guard(typeof client === 'string' ? { connectionString: client } : { settingsFrom: client })
    assert.equal(count(message), logged + 1)
    await assert.rejects(own.check(), message)
    await assert.rejects(own.install(), message)
    const routes = [own.express({ scope }), guard.express({ scope, transaction: knex })]
    assert.equal(count(message), logged + 2)
    for (const route of routes) assert.equal(await (await serve(t, route, create))(createKey()), '500 internal_error')
  }
  assert.equal(connect.mock.callCount(), 0)
})

test('another data layer is refused with the names of the supported ones', async (t) => {
  const sequelize = new Sequelize(connectionString, { logging: false })
  t.after(() => sequelize.close())
  const message = /Prisma.*TypeORM.*Sequelize/
  assert.throws(() => guard.express({ scope, transaction: sequelize }), message)
  assert.throws(() => new Guard({ settingsFrom: sequelize }), message)
  await assert.rejects(once(sequelize, { scope, key: '1' }), message)
  await assert.rejects(sequelize.transaction((tx) => once(tx, { scope, key: '1' })), message)
  assert.throws(() => guard.express({ scope, transaction: DataSource }), /transaction must be/)
})

test('an unknown option is rejected', async () => {
  assert.throws(() => guard.express({ scope, durable_claim: true }), /has no option durable_claim/)
  await assert.rejects(guard.once({ scope, key: '1', tll: 60 }, assert.fail), /has no option tll/)
  await assert.rejects(guard.confirmPaid(true, scope, '1', assert.fail, { ambiant: false }), /has no option ambiant/)
  for (const claimTimeout of [0, '5', NaN, 1e6]) assert.throws(() => new Guard({ connectionString, claimTimeout }), /claimTimeout must be/)
})

test('claimTimeout waits for a database that sleeps, and NestJS starts without it', async (t) => {
  captureLog(t)
  const [{ host, port }, awake] = [new Client({ connectionString }), createGate()]
  const relay = net.createServer((socket) => {
    socket.on('error', () => {})
    awake.then(() => socket.pipe(net.connect(port, host).on('error', () => {})).pipe(socket))
  }).listen(0, '127.0.0.1')
  await onceEvent(relay, 'listening')
  const url = changeUrl({ host: `127.0.0.1:${relay.address().port}` })
  const [hasty, usual, patient] = [0.05, undefined, 600].map((claimTimeout) => new Guard({ connectionString: url, claimTimeout }))
  t.after(() => Promise.all([usual.close(), patient.close()]).then(() => relay.close()))
  const waiting = (await serve(t, patient.express({ scope }), create))(createKey(), { once: true })
  for (const send of [(await startApp(t, hasty)).send, await serve(t, usual.express({ scope }), create)]) {
    assert.equal(await send(createKey(), { once: true }), '503 database_unavailable')
  }
  awake.open()
  assert.equal(await waiting, '201')
})

test('an owner without CREATEROLE can install, and no connection outlives a NestJS app', async (t) => {
  const name = createName('shop')
  await admin.query(`CREATE ROLE ${name} LOGIN NOCREATEROLE PASSWORD 'secret'`)
  await admin.query(`CREATE DATABASE ${name} OWNER ${name}`)
  const url = changeUrl({ username: name, password: 'secret', pathname: name })
  await runNode(require.resolve('../lib/cli'), 'install', '--database-url', url)
  const shared = new Guard({ connectionString: url })
  for (const [own, transaction] of [[shared, false], [shared, true], [new Guard({ connectionString: url }), false]]) {
    const { app, send } = await startApp(t, own, { transaction })
    await waitUntil(async () => await countSessions('datname', name) === 0) // the check at startup leaves no connection open
    assert.deepEqual([await send(createKey()), await countSessions('datname', name) > 0], ['201', true])
    await app.close()
  }
  await Promise.all([shared.close(), shared.close()])
  await admin.query(`DROP DATABASE ${name}`)
})

test('a request that outlasts close stores its response and keeps no connection', async (t) => {
  const [name, key] = [createName('late'), createKey()]
  const own = new Guard({ connectionString, application_name: name })
  const send = await serve(t, own.express({ scope }), (req, res) => own.close().then(() => create(req, res)))
  assert.deepEqual([await send(key), await send(key)], ['201', '201 replay'])
  await waitUntil(async () => await countSessions('application_name', name) === 0)
})

test('a bundle can install the SQL and use it', async (t) => {
  const folder = await mkdtemp(`${tmpdir()}/payonce-`)
  t.after(() => rm(folder, { recursive: true }))
  const contents = `const guard = new (require('..').Guard)({ connectionString: process.env.DATABASE_URL, schema: '${createName('bundled')}', claimTimeout: 60 })
    guard.install().then(() => guard.once({ scope: 'queue', key: '1' }, () => {})).then(console.log)`
  await require('esbuild').build({ stdin: { contents, resolveDir: __dirname }, nodePaths: [modules], bundle: true, minify: true, platform: 'node', outfile: `${folder}/app.js` })
  assert.equal((await runNode(`${folder}/app.js`)).stdout, 'true\n')
})
