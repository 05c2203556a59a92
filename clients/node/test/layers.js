'use strict'
// Gives every supported data layer the same interface, so that one test can run on all of them.

const { PrismaPg } = require('@prisma/adapter-pg')
const { sql } = require('drizzle-orm')
const { drizzle } = require('drizzle-orm/node-postgres')
const { PrismaClient } = require('generated/client')
const { Pool } = require('pg')
const { findBase } = require('../lib/private')
const { isInHandler } = require('../lib/transaction')
const { connectionString } = require('./support')

const INSERT = 'INSERT INTO purchases (order_id) VALUES'
const openPrisma = (max, settings = { connectionString }, Adapter = PrismaPg) =>
  new PrismaClient({ adapter: new Adapter({ ...settings, max }), transactionOptions: { maxWait: 120000, timeout: 120000 } })
const prisma = {
  open: openPrisma,
  close: (db) => db.$disconnect(),
  insert: async (db, orderId) => { await db.purchase.create({ data: { orderId } }) },
  raw: async (db, text) => { await db.$executeRawUnsafe(text) },
  transact (db, work, serializable) {
    if (db.$transaction) return db.$transaction(work, serializable && { isolationLevel: 'Serializable' })
    // A transaction of Prisma 6 has no $transaction. A handler nests one through the root client, and a fixture cannot.
    return isInHandler() ? findBase(db).$transaction(() => work(db)) : work(db)
  }
}

/** Returns a DataSource whose initialization is still running, as in an Express app that defines its routes before it connects. */
function openTypeOrm (options, { DataSource, EntitySchema } = require('typeorm')) {
  const columns = { id: { type: 'integer', primary: true, generated: true }, orderId: { name: 'order_id', type: 'text' } }
  const db = new DataSource({ type: 'postgres', entities: [new EntitySchema({ name: 'Purchase', tableName: 'purchases', columns })], installExtensions: false, ...options })
  return Object.assign(db, { ready: db.initialize() })
}
const whenReady = (work) => (db, ...args) => db.isInitialized === false ? db.ready.then(() => work(db, ...args)) : work(db, ...args)
const typeorm = {
  open: (max, settings = { connectionString }) => openTypeOrm({ poolSize: max, extra: settings }),
  close: whenReady((db) => db.destroy()),
  insert: whenReady(async (db, orderId) => { await db.getRepository('Purchase').insert({ orderId }) }),
  raw: whenReady(async (db, text) => { await db.query(text) }),
  transact: whenReady((db, work, serializable) => serializable ? db.transaction('SERIALIZABLE', work) : db.transaction(work))
}

const layers = {
  pg: {
    open: (max, settings = { connectionString }) => new Pool({ ...settings, max }),
    close: (db) => db.end(),
    insert: async (db, order) => db.query(`${INSERT} ($1)`, [order]),
    raw: async (db, text) => db.query(text),
    async transact (db, work, serializable) {
      const client = db instanceof Pool ? await db.connect() : db
      try {
        await client.query(serializable ? 'BEGIN ISOLATION LEVEL SERIALIZABLE' : 'BEGIN')
        const result = await work(client)
        await client.query('COMMIT')
        return result
      } catch (error) {
        await client.query('ROLLBACK')
        throw error
      } finally {
        client.release?.()
      }
    }
  },
  knex: {
    open: (max, settings = { connectionString }) => require('knex')({ client: 'pg', connection: { ...settings }, pool: { min: 0, max } }),
    close: (db) => db.destroy(),
    insert: async (db, order) => { await db('purchases').insert({ order_id: order }) },
    raw: async (db, text) => { await db.raw(text) },
    transact: (db, work, serializable) => db.transaction(work, serializable && { isolationLevel: 'serializable' })
  },
  drizzle: {
    open: (max, settings = { connectionString }) => drizzle({ connection: { ...settings, max } }),
    close: (db) => db.$client.end(),
    insert: async (db, order) => { await db.execute(sql`${sql.raw(INSERT)} (${order})`) },
    raw: async (db, text) => { await db.execute(sql.raw(text)) },
    transact: (db, work, serializable) => db.transaction(work, serializable && { isolationLevel: 'serializable' })
  },
  typeorm,
  'typeorm 0.3': { ...typeorm, open: (max) => openTypeOrm({ poolSize: max, url: connectionString }, require('typeorm0.3')) },
  prisma,
  'extended prisma': { ...prisma, open: (max, settings) => openPrisma(max, settings).$extends({ query: { $allOperations: ({ args, query }) => query(args) } }) }
}

// Prisma with a subclass of PrismaPg as its adapter. The guard uses the pool of a plain PrismaPg only, so this client exercises the
// fallback in lib/layers/prisma/engine.js.
const subclassedPrisma = { ...prisma, open: (max, settings) => openPrisma(max, settings, class extends PrismaPg {}) }

module.exports = { layers, openPrisma, openTypeOrm, subclassedPrisma }
