'use strict'
// Claims a key with a row that is committed before the handler runs. This is the normal kind of claim.
/** @import { Caller, Identity, KeyClaim, Settings, Stored } from '../attempt' */
/** @import { Row } from '../database' */
/** @import { Session } from '../transaction' */

const { randomUUID } = require('node:crypto')
const { DENIED, FINISH_TIMEOUT, READ_ONLY, commitSlowCall, isKeyLocked, isTransient } = require('../connection')
const { logDoubt, readTrace } = require('../note')
const { sendRenewal } = require('../renewal')
const { testing } = require('../setup')

const CANCEL_TIMEOUT = 60000

/** @implements {KeyClaim} */
class RowClaim {
  downstreamKey = ''
  firstAttemptAt = new Date()
  recovered = false
  /** @type {Caller} */
  caller
  #settings
  #identity
  #session
  /** @type {Row | undefined} */
  #row
  /** @type {string | null | undefined} The schema of the application's tables. */
  #schema

  /** @param {Settings} settings @param {Identity} identity @param {Session} [session] */
  constructor (settings, identity, session) {
    this.#settings = settings
    this.#identity = identity
    this.#session = session
    this.#schema = settings.layer ? settings.layer.findSchema?.() : null
    this.caller = session?.isDirect && !session.isNested ? session : settings.database
  }

  get #holder () {
    return [this.#identity.scope, this.#identity.key, this.#row?.fence]
  }

  async take () {
    const row = await this.#open().catch((error) => {
      if (error.code !== DENIED || this.caller !== this.#session) throw error
      // The application's connection lacks permission to call the guard's SQL, perhaps because the handler gets its privileges later
      // with SET ROLE. Claim on the guard's own pool instead.
      this.caller = this.#settings.database
      return this.#open()
    })
    if (row.in_doubt || (row.outcome === 'claimed' && row.recovered)) {
      logDoubt({ ...this.#identity, ...readTrace(row) }, 'an earlier attempt did not finish')
    }
    if (row.outcome !== 'claimed') return row
    this.#row = row
    testing.claimed?.addClaim(this.#identity.scope, this.#identity.key, row.fence, row.recovered)
    this.#schema ??= row.schema ?? null
    Object.assign(this, readTrace(row))
    this.recovered = row.check_first
    return null
  }

  async #open () {
    const { database, layer, recovers, lease, ttl } = this.#settings
    const { scope, key, target, hash, previousHash, note = null } = this.#identity
    const { caller } = this
    if (caller === database) this.#schema ??= (await this.#session?.call(database.bind('current_schema', []), database.claimTimeout))?.name ?? null
    const token = Buffer.from(randomUUID().replaceAll('-', ''), 'hex')
    const values = [scope, key, target, hash, previousHash, token, recovers, Boolean(layer), lease, ttl]
    let unanswered = 0
    try {
      const open = this.#schema === undefined
        ? database.bind('claim_here', [...values, note])
        : database.bind('claim', [...values, this.#schema, note])
      const row = await caller.call(open, undefined, (reply) => {
        unanswered++
        reply.catch((error) => { if (error.code === READ_ONLY) unanswered-- }) // a refused claim needs no cancelling
      })
      unanswered = row.outcome === 'conflict' ? unanswered - 1 : 0
      return row
    } catch (error) {
      if (isKeyLocked(error) || !isTransient(error)) unanswered--
      throw error
    } finally {
      // A claim that got no reply may still have committed. Cancel it, so that a retry need not wait for the lease. Try twice, because
      // the first cancellation may arrive before the claim has committed.
      for (const delay of unanswered > 0 ? [500, 5000] : []) setTimeout(() => this.#cancel(token), delay)
    }
  }

  /**
   * Cancels a claim. This can be slow, because the claim's commit may still be waiting for a standby. So on the guard's own pool, the call
   * gets the long CANCEL_TIMEOUT. On the application's pool it gets the short claim timeout, to avoid tying up a connection.
   * @param {Buffer} token
   */
  async #cancel (token) {
    const { database, layer } = this.#settings
    const call = database.bind('cancel', [this.#identity.scope, this.#identity.key, token])
    try {
      if (this.caller === database) {
        return await commitSlowCall(database.source, call, CANCEL_TIMEOUT, Math.max(FINISH_TIMEOUT, database.claimTimeout))
      }
      await (await layer?.open(database.claimTimeout))?.call(call)
    } catch (error) {
      console.warn('payonce: cancel failed for an idempotency key:', String(error))
    }
  }

  async extend () {
    const { database, lease } = this.#settings
    await database.call(database.bind('extend_request', [...this.#holder, lease]))
      .catch((error) => console.warn('payonce: extend_request failed for an idempotency key:', error.message))
  }

  /** Like extend, but leaves the key's row alone. Above READ COMMITTED, a change to it would fail the handler. */
  async renew () {
    const { database, layer, lease } = this.#settings
    const call = database.bind('renew', [...this.#holder, lease])
    const timeout = Math.max(database.claimTimeout, lease * 1000 / 6)
    const claimedOn = this.caller === this.#session && this.#session.client
    await (layer && claimedOn ? sendRenewal(layer, claimedOn, call, timeout) : database.call(call, timeout))
      .catch((error) => console.warn('payonce: could not renew the lease of an idempotency key:', String(error)))
  }

  bindHold () {
    return this.#settings.database.bind('hold_request', this.#holder)
  }

  /** @param {Stored} response @param {string} state */
  bindSuccess ([status, headers, body], state) {
    return this.#settings.database.bind('complete', [...this.#holder, status, headers, body, state === 'committing'])
  }

  /** @param {Stored} response @param {string} state */
  bindClose (response, state) {
    const { database, layer, recovers, ttl } = this.#settings
    const { target, hash } = this.#identity
    const name = layer ? 'close_here' : 'close_request'
    return database.bind(name, [...this.#holder, this.#row?.recovered, target, hash, ...response, state, recovers, false, ttl, this.#schema])
  }
}

module.exports = { RowClaim }
