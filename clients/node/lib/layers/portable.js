'use strict'
// Runs the request's transaction on a database other than PostgreSQL, through the data layer's own API. Only tests that call
// useStandIn() use this.
/** @import { Layer, Session } from '../transaction' */
/** @typedef {(work: (tx: any) => Promise<void>) => Promise<unknown>} Transact */

const { Transaction, findContext } = require('../transaction')
const { PrismaSession, joinEngine } = require('./prisma/engine')
const { findProvider, isDataSource } = require('../private')

const ROLLBACK = new Error('rollback')

/** @type {WeakMap<object, Promise<unknown>>} For each client, a promise that settles when its latest transaction has ended. */
const turns = new WeakMap()
/** @type {WeakSet<object>} */
const dialects = new WeakSet()

/**
 * Opens a transaction after the client's earlier ones have ended, because SQLite has one connection.
 * @type {(client: object, transact: Transact) => Promise<Session & { tx: unknown }>}
 */
const openSession = (client, transact) => new Promise((resolve, reject) => {
  /** @type {(tx: unknown) => Promise<void>} */
  const hold = (tx) => new Promise((commit, rollBack) => resolve(/** @type {Session & { tx: unknown }} */ ({
    tx,
    async start () {},
    async end (keep) {
      if (keep) commit()
      else rollBack(ROLLBACK)
      await ended
      return null
    }
  })))
  const ended = Promise.resolve(turns.get(client)).then(() => transact(hold)).catch((error) => {
    if (error !== ROLLBACK) throw error
  })
  turns.set(client, ended.catch(reject))
})

/** @type {(client: object, transact: Transact) => Layer} */
const createLayer = (client, transact) => /** @type {any} */ ({
  open: () => openSession(client, transact),
  join: async (/** @type {Session & { tx: unknown }} */ session) => Object.assign(new Transaction(session, client), { tx: session.tx })
})

/**
 * Moves the calls on a Knex instance into the running handler's transaction.
 * @param {any} dialect
 */
function interceptKnex (dialect) {
  if (dialects.has(dialect)) return
  dialects.add(dialect)
  const { runner, transaction } = dialect
  /** @type {() => any} */
  const findTx = () => findContext(dialect)?.transaction.ended === false && findContext(dialect)?.transaction.tx
  dialect.runner = (/** @type {unknown} */ builder) => findTx() ? findTx().client.runner(builder) : runner.call(dialect, builder)
  dialect.transaction = (/** @type {unknown[]} */ ...args) => findTx() ? findTx().transaction(args[0], args[1]) : transaction.apply(dialect, args)
}

/**
 * A Prisma session for databases other than PostgreSQL. Those databases accept only one statement per call. They also have no
 * equivalent of the statement that blocks a handler's COMMIT (see seal.js), so seal() does nothing.
 */
class PortablePrismaSession extends PrismaSession {
  /** @param {string | null} savepoint */
  async rollBackTo (savepoint) {
    for (const text of savepoint ? [`ROLLBACK TO ${savepoint}`, `RELEASE SAVEPOINT ${savepoint}`] : ['ROLLBACK', 'BEGIN']) await this.execute(text)
  }

  async seal () {}
}

/**
 * Returns the stand-in's layer for a client, or undefined if the client cannot keep a transaction open while a handler runs.
 * @type {(client: any) => Layer | undefined}
 */
function joinPortably (client) {
  if (findProvider(client)) return joinEngine(client, PortablePrismaSession)
  if (isDataSource(client)) return createLayer(client, (work) => client.transaction(work))
  if (typeof client.client?.runner !== 'function') return undefined
  interceptKnex(client.client)
  return createLayer(client.client, (work) => client.transaction(work))
}

module.exports = { joinPortably }
