'use strict'
// Makes a database client wait for guarded handlers before it closes. A handler holds no connection while it calls
// a provider, so its pool would otherwise close between the charge and the order.

const { setImmediate: nextTurn } = require('node:timers/promises')
const { FINISH_TIMEOUT, withDeadline } = require('./connection')
const { isInHandler } = require('./transaction')

/** @type {WeakMap<object, Drain>} */
const drains = new WeakMap()

const describeClosing = () => new Error('the database client is closing')

/** The attempts that are running on one client. */
class Drain {
  /** @type {Promise<unknown> | undefined} The delayed close. No attempt may begin until it has ended. */
  closing
  /** Whether the client can connect again after it has closed. */
  mayReopen = false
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
 * Delays the method that closes a client. A second call joins the first. A handler that calls it is not delayed,
 * because it would wait for itself.
 * @type {(client: any, method: string) => Drain}
 */
function delayClose (client, method) {
  const known = drains.get(client)
  if (known) return known
  const [drain, close] = [new Drain(), client[method]]
  drain.mayReopen = method !== 'end'
  drains.set(client, drain)
  client[method] = function (/** @type {any[]} */ ...args) {
    if (!drain.closing && (drain.isIdle || isInHandler())) return close.apply(this, args)
    drain.closing ??= drain.wait().then(() => close.call(this)).finally(() => { drain.closing = undefined })
    const closed = isInHandler() ? Promise.resolve() : drain.closing
    return typeof args[0] === 'function' ? closed.then(() => args[0](), args[0]) : closed
  }
  return drain
}

/**
 * Keeps clients open until the returned function is called, but for at most `lifetime` milliseconds. If one is
 * closing, this first waits for that as for a connection, and then lets the application open it again.
 * @type {(clients: Drain[], lifetime: number) => Promise<() => void>}
 */
async function holdOpen (clients, lifetime) {
  const deadline = performance.now() + FINISH_TIMEOUT
  for (let busy; (busy = clients.find(({ closing }) => closing));) {
    if (!busy.mayReopen) throw describeClosing()
    await withDeadline(Promise.allSettled([busy.closing]).then(() => nextTurn()), deadline, describeClosing)
  }
  const { promise: ended, resolve: end } = /** @type {PromiseWithResolvers<void>} */ (Promise.withResolvers())
  for (const drain of clients) drain.add(ended, performance.now() + lifetime)
  return end
}

module.exports = { Drain, delayClose, holdOpen }
