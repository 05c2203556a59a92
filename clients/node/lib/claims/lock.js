'use strict'
// Claims a key with a lock inside a test's transaction. Nothing is committed, so the test's rollback removes the key.
/** @import { Identity, KeyClaim, Settings, Stored } from '../attempt' */
/** @import { Session } from '../transaction' */

const { requireVersion } = require('../version')

/** @implements {KeyClaim} */
class LockClaim {
  downstreamKey = ''
  firstAttemptAt = new Date()
  recovered = false
  #settings
  #identity
  #session
  /** @type {unknown[]} The arguments that identify this claim. Later calls of the guard's SQL begin with them. */
  #holder = []

  /** @param {Settings} settings @param {Identity} identity @param {Session} session */
  constructor (settings, identity, session) {
    this.#settings = settings
    this.#identity = identity
    this.#session = session
  }

  async take () {
    const { database, layer, lease, ttl } = this.#settings
    const { scope, key, target, hash, previousHash } = this.#identity
    const [values, schema] = [[scope, key, target, hash, previousHash, lease, ttl], layer?.findSchema?.()]
    requireVersion(database, (await this.#session.call(database.bind('version', []))).version)
    const row = await this.#session.call(schema ? database.bind('enter_in_schema', [...values, schema]) : database.bind('enter', values))
    if (row.outcome !== 'claimed') return row
    this.downstreamKey = row.downstream_key
    this.recovered = row.recovered
    this.#holder = [scope, key, row.ticket, target, hash]
    return null
  }

  bindHold () {
    const { database, lease, ttl } = this.#settings
    return database.bind('record_claim', [...this.#holder, false, this.#identity.previousHash, lease, ttl])
  }

  /** @param {Stored} response @param {string} state */
  bindSuccess (response, state) {
    return this.bindClose(response, state)
  }

  /** @param {Stored} response @param {string} state */
  bindClose (response, state) {
    const { database, lease, ttl } = this.#settings
    return database.bind('store', [...this.#holder, ...response, state, false, this.#identity.previousHash, lease, ttl])
  }

  get caller () {
    return this.#session
  }
}

module.exports = { LockClaim }
