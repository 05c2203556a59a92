'use strict'
// Joins a pg.Pool, and Drizzle on top of one.
/** @import { Pool, PoolClient } from 'pg' */
/** @import { Source } from '../connection' */
/** @import { Begin } from '../transaction' */

const { describePool } = require('../connection')
const { Transaction, findContext, outsideTransaction } = require('../transaction')
const { createClient, lendClient } = require('./client')
const { PgSession } = require('./session')

/** @type {WeakMap<Pool, Source>} */
const sources = new WeakMap()

/**
 * Makes the pool lend the running handler's transaction instead of another connection. pool.query calls connect too.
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
    // Until claim.tx exists, the caller is joinDrizzle.
    const client = transaction.isJoinable() ? Promise.resolve(lendClient(transaction, !transaction.tx)) : transaction.admitLateCall().then(acquire)
    if (!callback) return client
    client.then((lent) => process.nextTick(callback, undefined, lent, lent.release), (error) => process.nextTick(callback, error, undefined, () => {}))
  })
  const source = describePool(pool, acquire)
  sources.set(pool, source)
  return source
}

/** @type {(source: Source, pool: Pool | null) => Begin} */
const beginOn = (source, pool) => async (timeout) => {
  const transaction = new Transaction(await PgSession.begin(source, timeout), pool)
  transaction.tx = createClient(transaction)
  return transaction
}

/** @type {(pool: Pool) => Begin} */
const joinPool = (pool) => beginOn(interceptPool(pool), pool)

/** @type {(db: { $client: Pool, transaction: (work: (tx: unknown) => Promise<void>) => Promise<void> }) => Begin} */
function joinDrizzle (db) {
  const source = interceptPool(db.$client)
  return async (timeout) => {
    const transaction = new Transaction(await PgSession.begin(source, timeout), db.$client)
    // The guard ends the transaction, so Drizzle's callback never returns.
    transaction.tx = await new Promise((resolve, reject) => {
      transaction.enter(() => db.transaction((tx) => new Promise(() => resolve(tx)))).catch(reject)
    }).catch(async (error) => {
      await transaction.rollBack()
      throw error
    })
    return transaction
  }
}

module.exports = { beginOn, joinDrizzle, joinPool }
