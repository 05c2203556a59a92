'use strict'
// One attempt at a request, from its claim to its stored response. PostgreSQL makes the decisions.
/** @import { Captured } from './capture' */
/** @import { Database, Row } from './database' */
/** @import { Begin, Transaction } from './transaction' */
/** @import { Claim, Classify, Result } from './types' */
/**
 * @typedef {{ database: Database, begin?: Begin, legacy: boolean, recovers: boolean, classify?: Classify,
 *   lease: number, ttl: number, limit: number, store: string[] }} Settings
 * @typedef {{ scope: unknown, key: string, target: string, hash: Buffer, rawHash: Buffer }} Identity
 * @typedef {{ status: number, headers: Record<string, string>, body: Buffer, result: Result | 'by_status' }} Ending
 */

const { randomUUID } = require('node:crypto')
const { CLAIM_TIMEOUT, FINISH_TIMEOUT, PoolFullError, isKeyLocked, isTransient } = require('./connection')
const contract = require('./contract.json')
const { checkInTransaction } = require('./layers')

const CANCEL_TIMEOUT = 60000
const LEASES = 10 // how long a handler may run
const RESULTS = ['success', 'failure', 'no_effect', 'unknown']
const NO_TRANSACTION = { query () { throw new Error('claim.tx needs the route option transaction') } }

class LeaseLostError extends Error {}

/** @type {(status: number) => boolean} */
const isSuccessStatus = (status) => status < 400 && status !== 307 && status !== 308

/** @param {unknown} error */
function explainRefusal (error) {
  if (isKeyLocked(error)) return 'conflict'
  const [problem, hint] = error instanceof PoolFullError
    ? ['busy', 'the server is busy']
    : isTransient(error) ? ['unavailable', 'the database is unavailable'] : ['failed', "check the guard's options and that `payonce-guard install` has run"]
  console.error(`payonce: the handler did not run; ${hint}:`, String(error))
  return problem
}

class Attempt {
  /** @type {Transaction | undefined} */
  transaction
  #settings
  #identity
  /** @type {Row | undefined} */
  #claim
  /** @type {Result | undefined} */
  #declared
  #lost = false
  /** @type {NodeJS.Timeout | undefined} */
  #timer
  /** @type {Promise<void> | undefined} */
  #extending

  /** @param {Settings} settings @param {Identity | null} identity Null if the key is optional and absent. */
  constructor (settings, identity) {
    this.#settings = settings
    this.#identity = identity
  }

  get #holder () {
    return [this.#identity?.scope, this.#identity?.key, this.#claim?.fence]
  }

  /**
   * Claims the key, or returns what to send instead of running the handler.
   * @returns {Promise<Row | string | null>}
   */
  async begin () {
    const { begin, lease } = this.#settings
    try {
      const row = this.#identity ? await this.#claimKey(this.#identity) : undefined
      if (row && row.outcome !== 'claimed') return row
      this.#claim = row
      if (begin) this.transaction = await begin(FINISH_TIMEOUT, (LEASES + 1) * lease * 1000 + 3 * FINISH_TIMEOUT)
      return null
    } catch (error) {
      await this.cancel()
      return explainRefusal(error)
    }
  }

  /** @param {Identity} identity */
  async #claimKey ({ scope, key, target, hash, rawHash }) {
    const { database, begin, recovers, lease, ttl } = this.#settings
    const token = Buffer.from(randomUUID().replaceAll('-', ''), 'hex')
    let unanswered = 0
    try {
      const values = [scope, key, target, hash, rawHash, token, recovers, Boolean(begin), lease, ttl]
      const row = await database.call('open', values, CLAIM_TIMEOUT, () => { unanswered++ })
      unanswered = row.outcome === 'conflict' ? unanswered - 1 : 0
      return row
    } catch (error) {
      if (isKeyLocked(error) || !isTransient(error)) unanswered--
      throw error
    } finally {
      for (const delay of unanswered > 0 ? [500, 5000] : []) { // twice, because the claim may still be running
        setTimeout(() => database.tryCall('cancel', [scope, key, token], CANCEL_TIMEOUT), delay)
      }
    }
  }

  /**
   * Keeps the lease for ten times its length, then calls onHung.
   * @param {() => void} onHung
   * @returns {Claim<any>}
   */
  start (onHung) {
    const { database, lease } = this.#settings
    let left = 3 * LEASES
    this.#timer = setInterval(() => {
      if (left-- === 0) {
        clearInterval(this.#timer)
        onHung()
      } else if (this.#claim && !this.transaction) { // above READ COMMITTED an extension would make the commit fail
        this.#extending ??= database.tryCall('extend_request', [...this.#holder, lease], CLAIM_TIMEOUT).then(() => { this.#extending = undefined })
      }
    }, lease * 1000 / 3).unref()
    return {
      key: this.#identity?.key ?? '',
      downstreamKey: this.#claim?.downstream_key ?? randomUUID(),
      recovered: this.#claim?.check_first ?? false,
      tx: this.transaction?.tx ?? NO_TRANSACTION,
      release: () => { this.#declared ??= 'no_effect' },
      abandon: () => { this.#declared = 'unknown' },
      hold: async (tx) => {
        if (this.#claim) this.#lost ||= !await checkInTransaction(tx, database.statements.hold_request.text, this.#holder)
        if (this.#lost) throw new LeaseLostError('another attempt has taken over this idempotency key')
      }
    }
  }

  /** Gives back a key whose handler never ran. */
  async cancel () {
    await this.transaction?.rollBack()
    if (this.#claim) await this.#close({ status: 500, headers: {}, body: Buffer.alloc(0), result: 'no_effect' }, this.#settings.begin ? 'ended' : 'none')
  }

  /**
   * Records the handler's response. Returns what to send instead, if anything.
   * @param {Captured | null} response @param {boolean} raised The response comes from an error handler.
   * @returns {Promise<Row | string | null>}
   */
  async finish (response, raised) {
    clearInterval(this.#timer)
    if (this.#extending) await this.#extending
    const ending = await this.#judge(response, raised)
    const { transaction } = this
    const row = transaction ? await this.#endTransaction(transaction, ending) : await this.#close(ending, this.#lost ? 'ended' : 'none')
    transaction?.settle(row.outcome === 'completed')
    return ['completed', 'released', 'abandoned'].includes(row.outcome) ? null : row
  }

  /**
   * @param {Captured | null} response @param {boolean} raised
   * @returns {Promise<Ending>}
   */
  async #judge (response, raised) {
    /** @type {Record<string, string>} */
    const headers = Object.create(null)
    for (const [name, value] of response?.headers ?? []) headers[name.toLowerCase()] = Array.isArray(value) ? value.join(', ') : String(value)
    const [status, body] = [response?.status ?? 500, response?.body ?? Buffer.alloc(0)]
    const { classify } = this.#settings
    let result = this.#declared
    try {
      if (!result && response && classify) result = await classify({ status, headers, body }) ?? undefined
      if (result !== undefined && !RESULTS.includes(result)) throw new TypeError(`it must return nothing or one of ${RESULTS.join(', ')}`)
    } catch (/** @type {any} */ error) {
      // The message of a JSON error quotes the response.
      console.error('payonce: classify failed, so the result is unknown:', error instanceof SyntaxError ? error.name : String(error))
      result = 'unknown'
    }
    // An error handler's page or redirect is never a success.
    if (raised && (result ? result === 'success' : isSuccessStatus(status))) return { status: 500, headers, body, result: 'by_status' }
    return { status, headers, body, result: result ?? 'by_status' }
  }

  /** @param {Transaction} transaction @param {Ending} ending */
  async #endTransaction (transaction, ending) {
    const succeeded = ending.result === 'by_status' ? isSuccessStatus(ending.status) : ending.result === 'success'
    if (!succeeded) {
      await transaction.rollBack()
      const row = await this.#close(ending, transaction.used || this.#lost ? 'ended' : 'none')
      if (!transaction.used && row.outcome === 'abandoned') {
        console.warn("payonce: a handler failed without using the guard's transaction. It may have written elsewhere, so its key is in doubt")
      }
      return row
    }
    const committed = await transaction.commitIf(async (call) => {
      return !this.#claim || (await call(this.#settings.database.statements.close, this.#describe(ending, 'open'))).outcome === 'completed'
    }).catch((error) => console.error("payonce: could not commit the handler's transaction:", String(error)))
    if (!this.#claim) return describeOutcome(committed ? 'completed' : 'failed')
    if (committed && transaction.session.seesWarnings) return describeOutcome('completed')
    // This call finds out whether a failed commit took place after all, and waits for the standby if it did.
    return this.#close(ending, transaction.used ? 'ended' : 'none')
  }

  /** @param {Ending} ending @param {string} transaction */
  async #close (ending, transaction) {
    if (!this.#claim) return describeOutcome('released')
    try {
      return await this.#settings.database.call('close', this.#describe(ending, transaction), FINISH_TIMEOUT)
    } catch (error) {
      console.error('payonce: could not record a response; its idempotency key may be in doubt:', String(error))
      return describeOutcome('unconfirmed')
    }
  }

  /** @param {Ending} ending @param {string} transaction */
  #describe ({ status, headers, body, result }, transaction) {
    const { store, limit, recovers, legacy, ttl } = this.#settings
    /** @type {Record<string, string>} */
    const stored = {}
    for (const name of [...contract.stored_headers, ...store]) {
      if (name.toLowerCase() in headers) stored[name] = headers[name.toLowerCase()]
    }
    return [...this.#holder, this.#claim?.recovered, this.#identity?.target, this.#identity?.hash,
      status, JSON.stringify(stored), body.length <= limit ? body : null, result, transaction, recovers, legacy, ttl]
  }
}

/** @type {(outcome: string) => Row} */
const describeOutcome = (outcome) => /** @type {Row} */ ({ outcome })

module.exports = { Attempt, LeaseLostError }
