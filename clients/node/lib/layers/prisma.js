'use strict'
// Joins a Prisma client through an interactive transaction. Prisma batches the calls of different requests
// before they reach its pool, so they are redirected earlier, in _request, which every call passes.
/** @import { Begin, Decide, Session } from '../transaction' */

const { PoolFullError } = require('../connection')
const contract = require('../contract.json')
const { Transaction, findContext, outsideTransaction } = require('../transaction')

const ENDS_TRANSACTION = /^\s*(?:commit|end|abort|rollback(?!\s+(?:work\s+|transaction\s+)?to\b))\b/i
const FIND_SEAL = "SELECT FROM pg_catalog.pg_cursors WHERE name = 'payonce_transaction'"
/** @type {Record<string, string>} */
const ISOLATION_LEVELS = { ReadUncommitted: 'READ UNCOMMITTED', ReadCommitted: 'READ COMMITTED', RepeatableRead: 'REPEATABLE READ', Serializable: 'SERIALIZABLE' }

/** @type {WeakMap<object, { request: Function, transact: Function }>} A client's methods before they were intercepted. */
const originals = new WeakMap()
/** @type {WeakMap<object, Transaction>} By the descriptor that Prisma passes with each call on claim.tx. */
const transactions = new WeakMap()

/** @implements {Session} */
class PrismaSession {
  seesWarnings = false
  /** @type {Promise<unknown> | undefined} */
  #sealed
  #client
  #finish

  /** @param {any} base @param {object} descriptor @param {(commit: boolean) => Promise<void>} finish */
  constructor (base, descriptor, finish) {
    this.descriptor = descriptor
    this.#finish = finish
    // The guard's statements bypass the application's extensions, which could move them to another transaction.
    const { request } = intercept(base)
    this.#client = Object.create(base, { _request: { value: (/** @type {object} */ params) => request.call(base, { ...params, transaction: descriptor }) } })
  }

  /** @param {string} text */
  async execute (text) {
    await this.#client.$executeRawUnsafe(text)
  }

  /** @param {string | null} savepoint */
  async rollBackTo (savepoint) {
    await this.execute(savepoint ? `ROLLBACK TO ${savepoint}; RELEASE ${savepoint}` : 'ROLLBACK; BEGIN')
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
      commit = await decide?.(async ({ text }, values) => (await this.#client.$queryRawUnsafe(text, ...values))[0]) ?? false
      return commit
    } finally {
      await this.#finish(commit)
    }
  }
}

/** @param {any} base The client without extensions, from which all others inherit. */
function intercept (base) {
  const known = originals.get(base)
  if (known) return known
  const { _request: request, $transaction: transact } = base

  base._request = async function (/** @type {any} */ params) {
    const context = findContext(base)
    const transaction = params.transaction ? transactions.get(params.transaction) : context?.transaction
    if (!transaction) return request.call(this, params)
    if (!params.transaction && !transaction.isJoinable()) {
      await transaction.admitLateCall()
      return outsideTransaction(() => request.call(this, params))
    }
    const session = /** @type {PrismaSession} */ (transaction.session)
    return transaction.submit(context?.transaction === transaction ? context.nested : null, async () => {
      if (!params.model) {
        const [sql] = [params.args].flat()
        if (ENDS_TRANSACTION.test(sql?.strings?.[0] ?? sql)) throw new Error('use $transaction instead of a raw COMMIT or ROLLBACK')
        await session.seal()
      }
      return request.call(this, { ...params, transaction: session.descriptor })
    })
  }

  base.$transaction = async function (/** @type {any} */ work, /** @type {{ isolationLevel?: string } | undefined} */ options) {
    const context = findContext(base)
    if (!context) return transact.call(this, work, options)
    const { transaction } = context
    if (!transaction.isJoinable()) {
      await transaction.admitLateCall()
      return outsideTransaction(() => transact.call(this, work, options))
    }
    const level = options?.isolationLevel
    const [nested, begun] = transaction.beginNested(context.nested, level ? `ISOLATION LEVEL ${ISOLATION_LEVELS[level]}` : '')
    await begun
    try {
      const result = await transaction.enter(async () => typeof work === 'function' ? await work(this) : runInOrder(work), nested)
      await transaction.commitNested(nested)
      return result
    } catch (error) {
      await transaction.rollBackNested(nested).catch(() => {}) // a failure prevents the guard's commit
      throw error
    }
  }
  originals.set(base, { request, transact })
  return { request, transact }
}

/** @param {PromiseLike<unknown>[]} calls Prisma starts a call when it is awaited. */
async function runInOrder (calls) {
  const results = []
  for (const call of calls) results.push(await call)
  return results
}

/** @type {(prisma: any) => Begin} */
function joinPrisma (prisma) {
  const base = prisma._originalClient
  if (typeof base?._request !== 'function' || typeof base._createPrismaPromise !== 'function') {
    throw new TypeError('this version of Prisma is not supported')
  }
  const { transact } = intercept(base)
  const rollback = new Error('rollback')

  return (timeout, lifetime) => new Promise((resolve, reject) => {
    /** @param {any} tx */
    const hold = async (tx) => {
      const descriptor = await tx._createPrismaPromise(async (/** @type {unknown} */ found) => found)
      if (descriptor?.kind !== 'itx') throw new TypeError('this version of Prisma is not supported')
      const commit = await new Promise((decide) => {
        const transaction = new Transaction(new PrismaSession(base, descriptor, (outcome) => {
          decide(outcome)
          return ended
        }), base)
        transactions.set(descriptor, transaction)
        resolve(Object.assign(transaction, { tx }))
      })
      if (!commit) throw rollback
    }
    /** @type {Promise<void>} */
    const ended = transact.call(prisma, hold, { maxWait: timeout, timeout: lifetime }).catch((/** @type {unknown} */ error) => {
      if (error !== rollback) throw error
    })
    ended.catch((error) => reject(error.code === 'P2028' ? new PoolFullError() : error))
  })
}

module.exports = { joinPrisma }
