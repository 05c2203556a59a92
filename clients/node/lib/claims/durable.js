'use strict'
// A claim that commits on the guard's own connection before the handler runs, so that a retry knows about a crash.
/** @import { Identity, KeyClaim, Settings, Stored } from '../attempt' */
/** @import { Row } from '../database' */
/** @import { Session } from '../transaction' */

const { randomUUID } = require('node:crypto')
const { FINISH_TIMEOUT, isKeyLocked, isTransient } = require('../connection')
const { describeOutcome } = require('../database')

const CANCEL_TIMEOUT = 60000

/** @implements {KeyClaim} */
class DurableClaim {
  /** @type {Session | undefined} */
  session
  downstreamKey = ''
  recovered = false
  #settings
  #identity
  /** @type {Row | undefined} */
  #row
  /** @type {string | null} The schema of the application's tables. */
  #schema = null

  /** @param {Settings} settings @param {Identity} identity */
  constructor (settings, identity) {
    this.#settings = settings
    this.#identity = identity
  }

  get #holder () {
    return [this.#identity.scope, this.#identity.key, this.#row?.fence]
  }

  /** @param {number} lifetime */
  async take (lifetime) {
    const { database, layer } = this.#settings
    if (layer) this.#schema = layer.findSchema?.() ?? (await layer.call(database.bind('current_schema', []), database.claimTimeout)).name
    const row = await this.#open()
    if (row.outcome !== 'claimed') return row
    this.#row = row
    this.downstreamKey = row.downstream_key
    this.recovered = row.check_first
    this.session = await layer?.begin(lifetime, database.claimTimeout)
    return null
  }

  async #open () {
    const { database, layer, recovers, lease, ttl } = this.#settings
    const { scope, key, target, hash, previousHash } = this.#identity
    const token = Buffer.from(randomUUID().replaceAll('-', ''), 'hex')
    let unanswered = 0
    try {
      const values = [scope, key, target, hash, previousHash, token, recovers, Boolean(layer), lease, ttl, this.#schema]
      const row = await database.call('open_request', values, database.claimTimeout, () => { unanswered++ })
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

  async extend () {
    const { database, lease } = this.#settings
    // Above READ COMMITTED, an extension would make the transaction's commit fail.
    if (!this.session) await database.tryCall('extend_request', [...this.#holder, lease], database.claimTimeout)
  }

  async cancel () {
    const { database, layer } = this.#settings
    if (this.#row) await database.tryCall('close_request', this.#describe([500, '{}', Buffer.alloc(0), 'no_effect'], layer ? 'ended' : 'none'), FINISH_TIMEOUT)
  }

  bindHold () {
    return this.#settings.database.bind('hold_request', this.#holder)
  }

  /** @param {Stored} response */
  async commit (response) {
    const close = this.#settings.database.bind('close_request', this.#describe(response, 'open'))
    const committed = await this.session?.end(async (call) => (await call(close)).outcome === 'completed')
    return committed && this.session?.seesWarnings ? describeOutcome('completed') : null
  }

  async rollBack () {
    await this.session?.end(null)
    return null
  }

  /** @param {Stored} response @param {string} state */
  store (response, state) {
    return this.#settings.database.call('close_request', this.#describe(response, state), FINISH_TIMEOUT)
  }

  /** @param {Stored} response @param {string} state */
  #describe (response, state) {
    const { recovers, legacy, ttl } = this.#settings
    return [...this.#holder, this.#row?.recovered, this.#identity.target, this.#identity.hash, ...response, state, recovers, legacy, ttl, this.#schema]
  }
}

module.exports = { DurableClaim }
