'use strict'
// Takes the place of a claim when the key is optional and absent, and under the stand-in.
// The request gets its transaction, and nothing is stored.
/** @import { KeyClaim, Settings, Stored } from '../attempt' */
/** @import { Session } from '../transaction' */

const { randomUUID } = require('node:crypto')
const { describeOutcome } = require('../database')

/** @implements {KeyClaim} */
class KeylessClaim {
  /** @type {Session | undefined} */
  session
  downstreamKey = randomUUID()
  recovered = false
  #layer
  #timeout

  /** @param {Settings} settings */
  constructor (settings) {
    this.#layer = settings.layer
    this.#timeout = settings.database.claimTimeout
  }

  /** @param {number} lifetime */
  async take (lifetime) {
    this.session = await this.#layer?.begin(lifetime, this.#timeout)
    return null
  }

  async commit () {
    await this.session?.end(async () => true)
    return describeOutcome('completed')
  }

  async rollBack () {
    await this.session?.end(null)
    return null
  }

  /** @param {Stored} _response @param {string} _state @param {boolean} succeeded */
  async store (_response, _state, succeeded) {
    return describeOutcome(succeeded && this.session ? 'failed' : 'released')
  }
}

module.exports = { KeylessClaim }
