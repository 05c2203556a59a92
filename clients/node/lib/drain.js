'use strict'
// Makes a database client wait for guarded handlers before it closes. A handler holds no connection while it calls
// a provider, so its pool would otherwise close between the charge and the order.

const { withDeadline } = require('./connection')
const { isInHandler } = require('./transaction')

/** @type {WeakMap<object, Drain>} */
const drains = new WeakMap()

/** The attempts that are running on one client. */
class Drain {
  /** How many calls are waiting to close the client. No attempt may begin meanwhile. */
  closing = 0
  /** @type {Map<Promise<unknown>, number>} For each attempt, its end and its deadline. */
  #running = new Map()

  get isIdle () {
    return this.#running.size === 0
  }

  /** @param {Promise<unknown>} ended @param {number} deadline */
  add (ended, deadline) {
    this.#running.set(ended, deadline)
    ended.then(() => this.#running.delete(ended))
  }

  async wait () {
    await Promise.allSettled([...this.#running].map(([ended, deadline]) => withDeadline(ended, deadline)))
  }
}

/**
 * Delays the method that closes a client. A handler that calls it is not delayed, because it would wait for itself.
 * @type {(client: any, method: string) => Drain}
 */
function delayClose (client, method) {
  const known = drains.get(client)
  if (known) return known
  const [drain, close] = [new Drain(), client[method]]
  drains.set(client, drain)
  client[method] = function (/** @type {unknown[]} */ ...args) {
    if (drain.isIdle || isInHandler()) return close.apply(this, args)
    drain.closing++
    return drain.wait().then(() => close.apply(this, args)).finally(() => { drain.closing-- })
  }
  return drain
}

/**
 * Keeps clients open until the returned function is called, but for at most `lifetime` milliseconds.
 * @type {(clients: Drain[], lifetime: number) => () => void}
 */
function holdOpen (clients, lifetime) {
  if (clients.some(({ closing }) => closing > 0)) throw new Error('the database client is closing')
  let end = () => {}
  const ended = new Promise((resolve) => { end = () => resolve(null) })
  for (const drain of clients) drain.add(ended, performance.now() + lifetime)
  return end
}

module.exports = { Drain, delayClose, holdOpen }
