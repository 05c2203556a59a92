'use strict'
// A claim that is a lock in the application's transaction. It needs no commit or connection of its own.
/** @import { Identity, KeyClaim, Settings, Stored } from '../attempt' */
/** @import { Source } from '../connection' */
/** @import { Row } from '../database' */
/** @import { PgSession } from '../layers/session' */
/** @import { Layer, Session } from '../transaction' */

const { FINISH_TIMEOUT, commitCall } = require('../connection')

/** @implements {KeyClaim} */
class TransactionalClaim {
  /** @type {Session | undefined} */
  session
  downstreamKey = ''
  recovered = false
  #settings
  #identity
  #layer
  /** @type {unknown[]} The first arguments of every call after enter. */
  #holder = []
  #held = false

  /** @param {Settings} settings @param {Identity} identity */
  constructor (settings, identity) {
    this.#settings = settings
    this.#identity = identity
    this.#layer = /** @type {Layer} */ (settings.layer)
  }

  /** @param {number} lifetime */
  async take (lifetime) {
    const { database, lease, ttl } = this.#settings
    const { scope, key, target, hash, previousHash } = this.#identity
    const [values, schema] = [[scope, key, target, hash, previousHash, lease, ttl], this.#layer.findSchema?.()]
    const entry = schema ? database.bind('enter_in_schema', [...values, schema]) : database.bind('enter', values)
    const session = /** @type {PgSession} */ (await this.#layer.begin(lifetime, database.claimTimeout, entry))
    const row = /** @type {Row} */ (session.entry)
    if (row.outcome !== 'claimed') {
      await session.end(async () => row.confirm) // the commit waits until the standby has the replayed response
      return row
    }
    this.session = session
    this.downstreamKey = row.downstream_key
    this.recovered = row.recovered
    this.#holder = [scope, key, row.ticket, target, hash]
    session.pin = (pinned) => database.bind('pin_claim', [...this.#holder, pinned, lease])
    return null
  }

  bindHold () {
    const { database, lease, ttl } = this.#settings
    this.#held = true
    return database.bind('record_claim', [...this.#holder, false, this.#identity.previousHash, lease, ttl])
  }

  /** @param {Stored} response */
  async commit (response) {
    try {
      return await /** @type {PgSession} */ (this.session).endWith(this.#bindStore(response, 'committing'), true)
    } catch (/** @type {any} */ error) {
      if (this.#held && error.code === '40001') console.error('payonce: above READ COMMITTED, claim.hold in a separate transaction needs the option durableClaim')
      throw error
    }
  }

  /** @param {Stored} response @param {string} state */
  rollBack (response, state) {
    return /** @type {PgSession} */ (this.session).endWith(this.#bindStore(response, state), false)
  }

  /** @param {Stored} response @param {string} state */
  store (response, state) {
    return commitCall(/** @type {Source} */ (this.#layer.source), this.#bindStore(response, state), FINISH_TIMEOUT)
  }

  /** @param {Stored} response @param {string} state */
  #bindStore (response, state) {
    const { database, legacy, lease, ttl } = this.#settings
    return database.bind('store', [...this.#holder, ...response, state, legacy, this.#identity.previousHash, lease, ttl])
  }
}

module.exports = { TransactionalClaim }
