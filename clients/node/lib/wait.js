'use strict'
// Lets duplicates wait for the first request by repeating their claims.
/** @import { Row } from './database' */

const { setTimeout: sleep } = require('node:timers/promises')

const MAX_WAITERS = 256
const FIRST_PAUSE = 20
const LONGEST_PAUSE = 500

/** @type {(refusal: Row | null) => boolean} */
const isConflict = (refusal) => refusal?.outcome === 'conflict'

/** Tracks the duplicate requests of one guard that are waiting. Between tries, a duplicate holds no connection, only a timer. */
class Waiters {
  #free

  constructor (limit = MAX_WAITERS) {
    if (!Number.isInteger(limit) || limit < 0) throw new RangeError('maxWaiters must be a whole number of at least 0')
    this.#free = limit
  }

  /**
   * Repeats a claim while another attempt holds the key. Returns null if the claim succeeds, and otherwise the replay or error from
   * the last try.
   * @param {() => Promise<Row | null>} claim @param {number} wait In seconds. @param {AbortSignal} [signal] Ends the wait early.
   */
  async repeat (claim, wait, signal) {
    const deadline = performance.now() + wait * 1000
    let refusal = await claim()
    if (!isConflict(refusal) || this.#free === 0) return refusal
    this.#free--
    try {
      for (let pause = FIRST_PAUSE; isConflict(refusal); pause = Math.min(pause * 1.5, LONGEST_PAUSE)) {
        const left = deadline - performance.now()
        if (left <= 0 || !await sleep(Math.min(pause, left), true, { signal }).catch(() => false)) break
        refusal = await claim()
      }
      return refusal
    } finally {
      this.#free++
    }
  }
}

module.exports = { Waiters }
