'use strict'
// Prisma on a driver whose connections the guard cannot reach. Its statements go through Prisma, and its claims are durable.
/** @import { Decide, Layer, Session } from '../../transaction' */
/** @import { Held } from './client' */

const { FINISH_TIMEOUT } = require('../../connection')
const contract = require('../../contract.json')
const { Transaction } = require('../../transaction')
const { attach, describeIsolation, holdTransaction, intercept } = require('./client')

const FIND_SEAL = "SELECT FROM pg_catalog.pg_cursors WHERE name = 'payonce_transaction'"

/** @implements {Session} */
class PrismaSession {
  seesWarnings = false
  /** @type {Promise<unknown> | undefined} */
  #sealed
  #client

  /** @param {any} base @param {Held} held */
  constructor (base, held) {
    this.held = held
    // The guard's statements bypass the application's extensions, which could move them to another transaction.
    const { request } = intercept(base)
    this.#client = Object.create(base, { _request: { value: (/** @type {object} */ params) => request.call(base, { ...params, transaction: held.descriptor }) } })
  }

  /** @param {string} text */
  async execute (text) {
    await this.#client.$executeRawUnsafe(text)
  }

  /** @param {string | null} savepoint */
  async rollBackTo (savepoint) {
    await this.execute(savepoint ? `ROLLBACK TO ${savepoint}; RELEASE ${savepoint}` : `ROLLBACK; BEGIN ${describeIsolation(this.#client._engineConfig.transactionOptions)}`)
    // A seal that was made after the savepoint is gone.
    if (this.#sealed && !await this.#client.$executeRawUnsafe(FIND_SEAL)) this.#sealed = undefined
  }

  /** Only raw SQL can commit, so other handlers save two round trips. */
  seal () {
    return (this.#sealed ??= this.execute(contract.statements.seal))
  }

  /** @param {Decide | null} decide */
  async end (decide) {
    let commit = false
    try {
      if (decide && this.#sealed) await this.execute(contract.statements.unseal)
      commit = await decide?.(async ({ text, values = [] }) => (await this.#client.$queryRawUnsafe(text, ...values))[0]) ?? false
      return commit
    } finally {
      await this.held.finish(commit)
    }
  }
}

/** @type {(prisma: any, Session?: typeof PrismaSession) => Layer} */
const joinEngine = (prisma, Session = PrismaSession) => ({
  begin: async (lifetime) => new Session(prisma._originalClient, await holdTransaction(prisma, lifetime)),
  // Only a transaction limits the wait for Prisma's pool.
  async call (step, timeout) {
    let row
    await new Session(prisma._originalClient, await holdTransaction(prisma, timeout + FINISH_TIMEOUT)).end(async (call) => {
      row = await call(step)
      return false
    })
    return row
  },
  join: async (session) => attach(new Transaction(session, prisma._originalClient), /** @type {PrismaSession} */ (session).held)
})

module.exports = { PrismaSession, joinEngine }
