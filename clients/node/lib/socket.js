'use strict'
// Hides a disconnect from a running handler. Otherwise body parsers and sendFile would silently give up when the socket closes, and
// the guard would store a wrong response, or none.
/** @typedef {(error?: Error) => boolean} DelayDestroy */
/** @typedef {{ holders: Set<DelayDestroy>, delayed: (() => void)[] }} State */

const { Socket } = require('node:net')

/** @type {WeakMap<Socket, State>} */
const states = new WeakMap()

/** @param {Socket} socket */
function intercept (socket) {
  /** @type {State} */
  const state = { holders: new Set(), delayed: [] }
  const { emit, destroy } = socket
  socket.emit = (/** @type {string} */ event, /** @type {unknown[]} */ ...args) => {
    if (!state.holders.size || !['end', 'error', 'close'].includes(event)) return Reflect.apply(emit, socket, [event, ...args])
    state.delayed.push(() => socket.emit(event, ...args))
    return true
  }
  socket.destroy = (...args) => {
    if (![...state.holders].some((delay) => delay(args[0]))) return destroy.apply(socket, args)
    state.delayed.push(() => socket.destroy(...args))
    return socket
  }
  for (const name of ['readable', 'writable']) {
    Object.defineProperty(socket, name, {
      configurable: true,
      get: () => state.holders.size > 0 || Reflect.get(Socket.prototype, name, socket),
      set: (value) => { Reflect.set(Socket.prototype, name, value, socket) }
    })
  }
  states.set(socket, state)
  return state
}

/**
 * Makes a request's socket look open until the returned function is called. With HTTP/2, it has none of its own.
 * @type {(req: import('node:http').IncomingMessage, delayDestroy: DelayDestroy) => () => void}
 */
function keepOpen ({ socket, httpVersionMajor }, delayDestroy) {
  if (!(socket instanceof Socket) || httpVersionMajor === 2) return () => {}
  const state = states.get(socket) ?? intercept(socket)
  state.holders.add(delayDestroy)
  return () => {
    state.holders.delete(delayDestroy)
    for (const resume of state.delayed.splice(0)) resume()
  }
}

module.exports = { keepOpen }
