'use strict'
// Subscribes to a diagnostics channel for the life of the process.

const { channel } = require('node:diagnostics_channel')

const SUBSCRIBED = Symbol.for('payonce.subscribed')

/**
 * Jest loads this package anew for each test file, and a subscriber would keep that file's modules in memory. So all
 * copies share the first one's subscriber, which must keep its state under a symbol from Symbol.for.
 * @type {(name: string, onMessage: (message: any) => void) => void}
 */
function subscribeOnce (name, onMessage) {
  const shared = channel(name)
  if (SUBSCRIBED in shared) return
  Object.assign(shared, { [SUBSCRIBED]: true }).subscribe(onMessage)
}

module.exports = { subscribeOnce }
