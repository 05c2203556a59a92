'use strict'
// Supports Prisma when the guard cannot reach the driver's connections, as with an unknown adapter. The guard's statements then go
// through Prisma, and claims use the guard's own pool.
/** @import { Step } from '../../batch' */
/** @import { Layer, Session } from '../../transaction' */
/** @import { Held } from './client' */

const { FINISH_TIMEOUT, PoolFullError, withDeadline } = require('../../connection')
const contract = require('../../contract.json')
const { Transaction } = require('../../transaction')
const { REQUEST, findBase, readTransactionOptions } = require('../../private')
const { needsSeal } = require('../seal')
const { attach, describeIsolation, holdTransaction, intercept } = require('./client')

const FIND_SEAL = "SELECT FROM pg_catalog.pg_cursors WHERE name = 'payonce_transaction'"

/** @implements {Session} */
class PrismaSession {
  /** @type {Promise<unknown> | undefined} */
  #sealed
  #prisma
  /** @type {Held | undefined} */
  #held
  #client

  /** @param {any} prisma */
  constructor (prisma) {
    const base = findBase(prisma)
    this.#prisma = prisma
    // The guard's statements bypass the application's extensions, which could move them to another transaction.
    const { request } = intercept(base)
    this.#client = Object.create(base, { [REQUEST]: { value: (/** @type {object} */ params) => request.call(base, { ...params, transaction: this.#held?.descriptor }) } })
  }

  /** @param {number} lifetime */
  async hold (lifetime) {
    const holding = holdTransaction(this.#prisma, lifetime)
    try {
      // Prisma 6 waits for a full pool beyond its maxWait.
      return (this.#held = await withDeadline(holding, performance.now() + FINISH_TIMEOUT, () => new PoolFullError()))
    } catch (error) {
      holding.then((late) => late.finish(false)).catch(() => {})
      throw error
    }
  }

  /**
   * Does nothing. The layer's join() begins the transaction instead, when it asks Prisma for the handler's transaction object. Prisma
   * cannot create that object without taking a connection.
   */
  async start () {}

  /**
   * Runs one of the guard's calls. The call is wrapped in a short transaction to get a timeout: Prisma can limit the wait for a free
   * connection only when it starts a transaction.
   * @param {Step} call
   */
  async call (call, timeout = 0) {
    await this.hold(timeout + FINISH_TIMEOUT)
    return this.query(call).finally(() => this.end(false))
  }

  /** @param {Step} call */
  async query ({ text, values = [] }) {
    return (await this.#client.$queryRawUnsafe(text, ...values))[0]
  }

  /** @param {string} text */
  async execute (text) {
    await this.#client.$executeRawUnsafe(text)
  }

  /** @param {string | null} savepoint */
  async rollBackTo (savepoint) {
    await this.execute(savepoint ? `ROLLBACK TO ${savepoint}; RELEASE ${savepoint}` : `ROLLBACK; BEGIN ${describeIsolation(readTransactionOptions(this.#client))}`)
    // The rollback may have removed the seal, which makes a handler's COMMIT fail (see seal.js). If it is gone, clear #sealed, so that
    // seal() can set it again.
    if (this.#sealed && !await this.#client.$executeRawUnsafe(FIND_SEAL)) this.#sealed = undefined
  }

  /**
   * If the SQL may end the transaction or set a savepoint, this seals the transaction: any COMMIT then fails (see seal.js).
   * It also seals before SET TRANSACTION, so that the handler cannot lower the isolation level. Sealing takes the snapshot, and after
   * that PostgreSQL refuses to change the level.
   * @param {any} text
   */
  seal (text) {
    if (needsSeal(text) || /^\s*set\s+transaction\b/i.test(text)) this.#sealed ??= this.execute(contract.statements.seal)
    return this.#sealed
  }

  /**
   * Commits or rolls back. It always returns null, which makes the caller confirm the commit with a second call. That is needed because
   * Prisma hides PostgreSQL's warning that no standby has confirmed a commit.
   * @param {boolean} keep @param {Step} [call]
   */
  async end (keep, call) {
    let commit = false
    try {
      if (keep && this.#sealed) await this.execute(contract.statements.unseal)
      if (keep) await this.query(call ?? { name: '', text: 'SELECT 1' }) // this throws if the transaction is aborted
      commit = keep
      return null
    } finally {
      await this.#held?.finish(commit)
    }
  }
}

/** @type {(prisma: any, Session?: typeof PrismaSession) => Layer} */
const joinEngine = (prisma, Session = PrismaSession) => ({
  open: async () => new Session(prisma),
  join: async (session, lifetime) => attach(new Transaction(session, findBase(prisma)), await /** @type {PrismaSession} */ (session).hold(lifetime))
})

module.exports = { PrismaSession, joinEngine }
