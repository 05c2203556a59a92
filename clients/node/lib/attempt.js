'use strict'
// One attempt at a request, from its claim to its stored response. PostgreSQL makes the decisions.
/** @import { Captured } from './capture' */
/** @import { Connection, Database, Row } from './database' */
/** @import { Claim } from './types' */
/**
 * @typedef {{ database: Database, transactions?: Database, legacy: boolean, recovers: boolean,
 *   lease: number, ttl: number, limit: number, store: string[] }} Settings
 * @typedef {{ scope: unknown, key: string, target: string, hash: Buffer, rawHash: Buffer }} Identity
 */

const contract = require('./contract.json')
const { CLAIM_TIMEOUT, FINISH_TIMEOUT, isKeyLocked, isTransient } = require('./database')
const { check } = require('./sql')

const UNCLAIM_TIMEOUT = 60000

class LeaseLostError extends Error {}

class Attempt {
  #settings
  #identity
  /** @type {unknown[]} */
  #holder = []
  #tookOver = false
  #recovered = false
  #downstreamKey = ''
  #released = false
  #lost = false
  /** @type {Connection | undefined} */
  #connection
  /** @type {NodeJS.Timeout | undefined} */
  #timer
  /** @type {Promise<void> | undefined} */
  #extending

  /** @param {Settings} settings @param {Identity} identity */
  constructor (settings, identity) {
    this.#settings = settings
    this.#identity = identity
  }

  /**
   * Claims the key, or returns what to send instead of running the handler.
   * @returns {Promise<Row | string | null>}
   */
  async begin () {
    try {
      const row = await this.#claimKey()
      if (row.outcome !== 'claimed') return row
      this.#holder = [this.#identity.scope, this.#identity.key, row.fence]
      this.#tookOver = row.recovered
      this.#recovered = row.check_first
      this.#downstreamKey = row.downstream_key
      this.#connection = await this.#settings.transactions?.begin(CLAIM_TIMEOUT)
      return null
    } catch (error) {
      if (this.#holder.length) await this.cancel()
      if (isKeyLocked(error)) return 'conflict'
      const hint = isTransient(error) ? 'the database is unavailable' : "check the guard's options and that `payonce-guard install` has run"
      console.error(`payonce: the handler did not run; ${hint}:`, String(error))
      return isTransient(error) ? 'unavailable' : 'failed'
    }
  }

  async #claimKey () {
    const { database, transactions, recovers, lease, ttl } = this.#settings
    const { scope, key, target, hash, rawHash } = this.#identity
    // guard.unclaim recognizes a claim by its unique TTL.
    const uniqueTTL = ttl - Math.random() * Math.min(ttl, 3600) / 60
    const values = [scope, key, target, hash, rawHash, recovers || Boolean(transactions), lease, uniqueTTL, recovers, ttl]
    let unanswered = 0
    try {
      const row = await database.call('begin', values, CLAIM_TIMEOUT, () => { unanswered++ })
      unanswered = row.outcome === 'conflict' ? unanswered - 1 : 0
      return row
    } catch (error) {
      if (isKeyLocked(error) || !isTransient(error)) unanswered--
      throw error
    } finally {
      for (const delay of unanswered > 0 ? [500, 5000] : []) { // twice, because the claim may still be running
        setTimeout(() => database.tryCall('unclaim', [scope, key, uniqueTTL], UNCLAIM_TIMEOUT), delay)
      }
    }
  }

  /**
   * Keeps the lease for ten times its length, then calls onHung.
   * @param {() => void} onHung
   * @returns {Claim}
   */
  start (onHung) {
    const { database, lease } = this.#settings
    let left = 30
    this.#timer = setInterval(() => {
      if (left-- === 0) {
        clearInterval(this.#timer)
        onHung()
      } else if (!this.#connection) { // above READ COMMITTED an extension would make the commit fail
        this.#extending ??= database.tryCall('extend', [...this.#holder, lease], CLAIM_TIMEOUT).then(() => { this.#extending = undefined })
      }
    }, lease * 1000 / 3).unref()
    return {
      key: this.#identity.key,
      downstreamKey: this.#downstreamKey,
      recovered: this.#recovered,
      tx: this.#connection?.tx ?? { query () { throw new Error('req.claim.tx needs the option transaction: true') } },
      release: () => { this.#released = true },
      hold: async (tx) => {
        this.#lost ||= !await check(tx, database.statements.hold, this.#holder)
        if (this.#lost) throw new LeaseLostError('another attempt has taken over this idempotency key')
      }
    }
  }

  /** Gives back a key whose handler never ran. */
  async cancel () {
    this.#released = true
    await this.finish(null)
  }

  /**
   * Records the handler's response. Returns what to send instead, if anything.
   * @param {Captured | null} response
   * @returns {Promise<Row | string | null>}
   */
  async finish (response) {
    const { database } = this.#settings
    const connection = this.#connection
    clearInterval(this.#timer)
    await this.#extending
    const committed = await connection?.end(async () => {
      if (!response || response.status >= 400) return false
      await connection.unseal()
      const { rows } = await connection.run(database.statements.finish, this.#describe(response, 'open'))
      return rows[0].outcome === 'completed'
    }).catch((error) => console.error("payonce: could not end the handler's transaction:", String(error)))
    if (committed) return null
    try {
      const row = await database.call('finish', this.#describe(response, connection || this.#lost ? 'ended' : 'none'), FINISH_TIMEOUT)
      return ['completed', 'released', 'abandoned'].includes(row.outcome) ? null : row
    } catch (error) {
      console.error('payonce: could not record a response; its idempotency key may be in doubt:', String(error))
      return 'unconfirmed'
    }
  }

  /** @param {Captured | null} response @param {string} transaction */
  #describe (response, transaction) {
    const { store, limit, recovers, legacy, ttl } = this.#settings
    const sent = new Map([...response?.headers ?? []].map(([name, value]) => [name.toLowerCase(), [value].flat().join(', ')]))
    const headers = Object.fromEntries([...contract.stored_headers, ...store].map((name) => [name, sent.get(name.toLowerCase())]))
    const body = response && response.body.length <= limit ? response.body : null
    return [...this.#holder, this.#tookOver, this.#identity.target, this.#identity.hash,
      response?.status ?? 500, JSON.stringify(headers), body, this.#released, transaction, recovers, legacy, ttl]
  }
}

module.exports = { Attempt, LeaseLostError }
