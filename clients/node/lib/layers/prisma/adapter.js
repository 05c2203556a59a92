'use strict'
// Supports Prisma with @prisma/adapter-pg. The guard begins its transaction directly on the adapter's pool, and lends the connection
// to Prisma. This has three advantages: the guard's statements skip Prisma's query compiler, they share round trips with BEGIN and
// COMMIT, and the guard sees PostgreSQL's warnings.
/** @import { Pool } from 'pg' */
/** @import { Source } from '../../connection' */
/** @import { Layer } from '../../transaction' */

const { AsyncLocalStorage } = require('node:async_hooks')
const { nameStatement } = require('../../batch')
const { hasIdleClient, isPoolFull } = require('../../connection')
const { Transaction, findContext, outsideTransaction } = require('../../transaction')
const { createLayer } = require('../pg')
const {
  describeUnsupportedPrisma, findAdapterPool, findAdapterPrototype, findBase, readTransactionOptions
} = require('../../private')
const { PgSession } = require('../session')
const { attach, describeIsolation, holdTransaction, intercept } = require('./client')

const NO_ROWS = { rowCount: 0, rows: [], fields: [] }

/** @type {WeakMap<object, Source>} */
const sources = new WeakMap()
/** @type {WeakSet<Transaction>} The transactions for which Prisma has yet to ask for a connection. */
const opening = new WeakSet()
/** @type {Promise<unknown>} Calls of findPool run one at a time, because each temporarily replaces a shared method. */
let searching = Promise.resolve()

/**
 * Finds the pg pool of Prisma's adapter, which Prisma keeps private. To find it, this function starts a dummy transaction, intercepts
 * the adapter's startTransaction to read its pool, and aborts before a connection is taken.
 * @type {(base: any) => Promise<Pool>}
 */
async function findPool (base) {
  const prototype = await findAdapterPrototype(base)
  const { startTransaction } = prototype
  const probe = new AsyncLocalStorage()
  /** @type {Pool | undefined} */
  let pool
  let hasLooked = false
  prototype.startTransaction = async function (/** @type {unknown[]} */ ...args) {
    if (!probe.getStore()) return startTransaction.apply(this, args)
    pool = findAdapterPool(this)
    hasLooked = true
    throw new Error('payonce only looked for the pool')
  }
  try {
    await probe.run(true, () => intercept(base).transact.call(base, async () => {}))
  } catch (error) {
    if (!hasLooked) throw error
  } finally {
    prototype.startTransaction = startTransaction
  }
  if (typeof pool?.totalCount !== 'number') throw describeUnsupportedPrisma("its adapter's pool")
  return pool
}

/**
 * Returns the connection that Prisma uses for its interactive transaction. Prisma's BEGIN and COMMIT are not sent, because the
 * guard begins and ends the real transaction.
 * @param {Transaction} transaction
 */
function lendConnection (transaction) {
  const session = /** @type {PgSession} */ (transaction.session)
  return {
    /** @param {{ text: string }} config @param {unknown[]} [values] */
    async query (config, values) {
      if (!transaction.tx) return NO_ROWS
      if (config.text !== 'COMMIT' && config.text !== 'ROLLBACK') return session.send(config.text, (client) => client.query(config, values))
      if (!transaction.ended) await session.forfeit() // Prisma is disconnecting
      return NO_ROWS
    },
    on (/** @type {string} */ _event, /** @type {(error: Error) => void} */ listener) { session.onError = listener },
    removeListener () {},
    release () {}
  }
}

/** @type {(base: object, pool: Pool) => Pool} */
function interceptPool (base, pool) {
  const { connect } = pool
  pool.connect = /** @type {any} */ ((/** @type {unknown[]} */ ...args) => {
    const transaction = findContext(base)?.transaction
    return transaction && opening.delete(transaction) ? Promise.resolve(lendConnection(transaction)) : Reflect.apply(connect, pool, args)
  })
  return pool
}

/** @type {(base: object) => Source} */
function describeAdapter (base) {
  /** @type {Pool | undefined} After $disconnect, Prisma makes a new pool. */
  let pool
  const refresh = async () => pool && !pool.ending ? pool : (pool = interceptPool(base, await findPool(base)))
  function connect () {
    if (pool && !pool.ending) return pool.connect()
    const found = searching.then(refresh)
    searching = found.catch(() => {})
    return found.then((current) => current.connect())
  }
  return {
    acquire: () => outsideTransaction(connect),
    release: (client, broken) => client.release(broken),
    isFull: () => pool !== undefined && isPoolFull(pool),
    hasIdle: () => hasIdleClient(pool),
    isClosed: () => pool?.ending ?? false
  }
}

/** @type {(prisma: any) => Layer} */
function joinAdapter (prisma) {
  const base = findBase(prisma)
  const source = sources.get(base) ?? describeAdapter(base)
  sources.set(base, source)
  const begin = nameStatement(`BEGIN ${describeIsolation(readTransactionOptions(base))}`)
  return {
    ...createLayer(source),
    open: (timeout) => PgSession.open(source, timeout, begin),
    async join (/** @type {any} */ session, lifetime) {
      const transaction = new Transaction(session, base)
      opening.add(transaction)
      const held = await transaction.enter(() => holdTransaction(prisma, lifetime))
      // By the time onEnd runs, the guard has ended the real transaction. held.finish only updates Prisma's own state, so the response
      // does not wait for it.
      session.onEnd = (/** @type {boolean} */ kept) => setImmediate(() => held.finish(kept).catch(() => {}))
      if (opening.delete(transaction)) throw describeUnsupportedPrisma('the call of pool.connect in its adapter')
      return attach(transaction, held)
    }
  }
}

module.exports = { joinAdapter }
