'use strict'
// Makes the queries of a pg.Pool, or of Drizzle on such a pool, run in the guard's transaction.
/** @import { Pool, PoolClient } from 'pg' */
/** @import { Source } from '../connection' */
/** @import { Layer } from '../transaction' */

const { describePool } = require('../connection')
const { Transaction, findContext, markTransactions, outsideTransaction } = require('../transaction')
const { borrowClient, createClient, lendClient } = require('./client')
const { PgSession } = require('./session')

/** @type {WeakMap<Pool, Source>} */
const sources = new WeakMap()

/** @type {(value: any) => boolean} */
const isPool = (value) => typeof value?.totalCount === 'number' && typeof value.connect === 'function'

/**
 * Inside a guarded handler, makes pool.connect return a client for the handler's transaction instead of a new connection. That also
 * covers pool.query, which calls pool.connect.
 * @param {Pool} pool
 */
function interceptPool (pool) {
  const known = sources.get(pool)
  if (known) return known
  const connect = /** @type {(callback?: Function) => Promise<PoolClient>} */ (pool.connect.bind(pool))
  const acquire = () => outsideTransaction(connect)
  pool.connect = /** @type {any} */ ((/** @type {Function | undefined} */ callback) => {
    const transaction = findContext(pool)?.transaction
    if (!transaction) return connect(callback)
    // joinDrizzle creates claim.tx by calling db.transaction(), which asks the pool for a connection. Only that call finds tx unset.
    if (!transaction.tx) return Promise.resolve(lendClient(transaction, true))
    const client = transaction.isJoinable() ? borrowClient(transaction) : transaction.admitLateCall().then(acquire)
    if (!callback) return client
    client.then((lent) => process.nextTick(callback, undefined, lent, lent.release), (error) => process.nextTick(callback, error, undefined, () => {}))
  })
  const source = describePool(pool, acquire)
  sources.set(pool, source)
  return source
}

/** @type {(source: Source, findClient?: () => object, createTx?: (transaction: Transaction) => unknown) => Layer} */
const createLayer = (source, findClient, createTx = createClient) => ({
  source,
  open: (timeout) => PgSession.open(source, timeout),
  async join (session) {
    const transaction = new Transaction(session, findClient?.() ?? null)
    transaction.tx = await createTx(transaction)
    return transaction
  }
})

/** @type {(pool: Pool) => Layer} */
const joinPool = (pool) => createLayer(interceptPool(pool), () => pool)

/** @type {(db: { $client: Pool, transaction: (work: (tx: unknown) => Promise<void>) => Promise<void> }) => Layer} */
function joinDrizzle (db) {
  markTransactions(db)
  return createLayer(interceptPool(db.$client), () => db.$client, (transaction) => new Promise((resolve, reject) => {
    // The callback's promise never settles, so Drizzle never commits. The guard ends the transaction instead.
    transaction.enter(() => db.transaction((tx) => new Promise(() => resolve(tx)))).catch(reject)
  }))
}

module.exports = { createLayer, interceptPool, isPool, joinDrizzle, joinPool }
