'use strict'
// Tests scopes with several parts, and applications with one schema for each tenant.

const assert = require('node:assert/strict')
const { before, test } = require('node:test')
const { Post, Scope } = require('@nestjs/common')
const { REQUEST } = require('@nestjs/core')
const { PrismaPg } = require('@prisma/adapter-pg')
const { PrismaClient } = require('generated/client')
const { Guard } = require('..')
const { Idempotent } = require('../lib/nestjs')
const { layers, openTypeOrm, subclassedPrisma } = require('./layers')
const { defineController, startNest } = require('./nest')
const { admin, captureLog, connectionString, createKey, createName, guard, serve } = require('./support')

const tenants = [createName('acme'), createName('globex')]
before(() => admin.query(tenants.map((name) => `CREATE SCHEMA ${name}; CREATE TABLE ${name}.purchases (LIKE public.purchases INCLUDING ALL);`).join('')))

const create = (req, res) => res.sendStatus(201)
const findTenant = (req) => req.get('X-Tenant')
const listScopes = async (key) => (await admin.query('SELECT scope FROM guard.idempotency_keys WHERE key = $1', [key])).rows.map(({ scope }) => scope)
const countRows = (key) => Promise.all(tenants.map(async (name) => (await admin.query(`SELECT FROM ${name}.purchases WHERE order_id = $1`, [key])).rowCount))

async function sendAsTenants (send, key) {
  const summaries = []
  for (const tenant of [...tenants, ...tenants]) summaries.push(await send(key, { headers: { 'X-Tenant': tenant } }))
  return summaries
}

test('the parts of a scope are stored without ambiguity', async (t) => {
  captureLog(t)
  let scope
  const send = await serve(t, guard.express({ scope: () => scope }), create)
  for (const [parts, stored] of [[['acme', 17], '["acme","17"]'], [[17n], '17'], [['a","b', '茶\n/'], '["a\\",\\"b","茶\\n/"]'], [['acme', 0], '["acme","0"]']]) {
    const key = createKey()
    scope = parts
    assert.deepEqual([await send(key), await listScopes(key)], ['201', [stored]])
  }
  for (scope of [[], ['acme', ''], [undefined, 17], ['acme', null], ['acme', NaN], Array(2)]) assert.equal(await send(createKey()), '400 scope_missing')
  for (scope of [['acme', {}], [['acme'], 17], {}]) assert.equal(await send(createKey()), '500 internal_error')
  assert.throws(() => guard.express({ scope: ['acme', ''] }), /scope is required/)
})

test('no request runs without a scope', async (t) => {
  captureLog(t)
  const handler = t.mock.fn(create)
  for (const scope of [null, undefined, '']) {
    const send = await serve(t, guard.express({ scope: () => scope }), handler)
    assert.equal(await send(createKey()), '400 scope_missing')
  }
  assert.equal(handler.mock.callCount(), 0)
})

test("a scope in the form of PostgreSQL's arrays is stored as it is", async (t) => {
  const [send, key] = [await serve(t, guard.express({ scope: '{"acme","17"}' }), create), createKey()]
  assert.deepEqual([await send(key), await listScopes(key)], ['201', ['{"acme","17"}']])
})

const withPath = (layer) => [layer, (schema) => layer.open(1, { connectionString, options: `-c search_path=${schema}` })]
const clients = {
  pg: withPath(layers.pg),
  drizzle: withPath(layers.drizzle),
  "TypeORM's search path": withPath(layers.typeorm),
  "TypeORM's schema": [layers.typeorm, (schema) => openTypeOrm({ url: connectionString, schema })],
  "Knex's searchPath": [layers.knex, (schema) => require('knex')({ client: 'pg', connection: connectionString, searchPath: [schema], pool: { min: 0 } })],
  "Prisma's schema": [layers.prisma, (schema) => new PrismaClient({ adapter: new PrismaPg({ connectionString }, { schema }) })],
  'another Prisma adapter': withPath({ ...subclassedPrisma, insert: (db, key) => db.$executeRaw`INSERT INTO purchases (order_id) VALUES (${key})` })
}

for (const [name, [{ insert, close }, open]] of Object.entries(clients)) {
  test(`no tenant gets another's response with ${name}`, async (t) => {
    const count = captureLog(t)
    const own = Object.fromEntries(tenants.map((tenant) => [tenant, open(tenant)]))
    t.after(() => Promise.all(Object.values(own).map(close)))
    const transaction = (req) => own[findTenant(req)]
    for (const durableClaim of [false, true]) {
      for (const [scope, second, rows] of [['admin', ['422 key_reused', '422 key_reused'], 0], [(req) => [findTenant(req), 'admin'], ['201', '201 replay'], 1]]) {
        const key = createKey()
        const send = await serve(t, guard.express({ scope, transaction, durableClaim }), (req, res) => insert(transaction(req), key).then(() => create(req, res)))
        assert.deepEqual([await sendAsTenants(send, key), await countRows(key)], [['201', second[0], '201 replay', second[1]], [1, rows]])
      }
    }
    assert.deepEqual([count(/another database schema/), count(/scope has one part/)], [4, 2])
  })
}

test('a handler that sets the search path gets one warning about its scope', async (t) => {
  const count = captureLog(t)
  for (const scope of ['admin', ['acme', 'admin']]) {
    const send = await serve(t, guard.express({ scope, transaction: true }), (req, res) => req.claim.tx.query(`SET LOCAL search_path = ${tenants[0]}`).then(() => create(req, res)))
    assert.deepEqual([await send(createKey()), await send(createKey())], ['201', '201'])
  }
  assert.equal(count(/scope has one part/), 1)
})

test('a function that finds no client does not run the handler', async (t) => {
  assert.equal(await (await serve(t, guard.express({ scope: 'admin', transaction: () => undefined }), create))(createKey()), '500')
})

test("NestJS joins a request-scoped provider or a function's client", async (t) => {
  captureLog(t)
  const own = Object.fromEntries(tenants.map((schema) => [schema, openTypeOrm({ url: connectionString, schema })]))
  t.after(() => Promise.all(Object.values(own).map(layers.typeorm.close)))
  const choose = (req) => own[findTenant(req)].ready
  for (const [transaction, inject] of [['TENANT', ['TENANT']], ['TENANT', []], [choose, []]]) {
    const key = createKey()
    class Purchases {
      constructor (db = own[tenants[0]]) { this.db = db }
      create () { return layers.typeorm.insert(this.db, key) }
    }
    const { send } = await startNest(t, {
      controllers: [defineController(Purchases, { create: [Post(), Idempotent({ scope: 'admin', transaction })] }, { inject })],
      providers: [{ provide: Guard, useValue: guard }, { provide: 'TENANT', scope: Scope.REQUEST, inject: [REQUEST], useFactory: choose }]
    })
    assert.deepEqual([await sendAsTenants(send, key), await countRows(key)], [['201', '422 key_reused', '201 replay', '422 key_reused'], [1, 0]])
  }
})
