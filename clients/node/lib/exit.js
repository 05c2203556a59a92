'use strict'
// Finds the point at which a response leaves the application. Middleware delays or replaces a response by wrapping its
// methods, so whoever wraps them first sees the response last.
/** @import { ServerResponse } from 'node:http' */
/** @import * as api from './types' */
/** @typedef {Pick<ServerResponse, 'writeHead' | 'write' | 'end'>} Outlet The methods that send a response on. */
/**
 * A Capture holds a response at the exit by replacing the methods of its outlet. `seen` has the methods that the
 * response had once the exit was in place.
 * @typedef {{ outlet: Outlet, seen: Record<string, unknown> }} Exit
 */

const { subscribeOnce } = require('./channel')
const { SAFE_METHODS } = require('./request')

const EXIT = Symbol.for('payonce.exit')

/**
 * Makes this point the response's exit, in place of any earlier one.
 * @param {any} res
 */
function addExit (res) {
  /** @type {any} */
  const outlet = {}
  for (const name of ['writeHead', 'write', 'end']) {
    // Express replaces the response's prototype later, so an inherited method is looked up at each call.
    outlet[name] = Object.hasOwn(res, name)
      ? res[name]
      : (/** @type {unknown[]} */ ...args) => Object.getPrototypeOf(res)[name].apply(res, args)
    res[name] = (/** @type {unknown[]} */ ...args) => outlet[name].apply(res, args)
  }
  const { writeHead, end, json, send, redirect } = res
  res[EXIT] = { outlet, seen: { writeHead, end, json, send, redirect } }
}

/** @type {(res: ServerResponse) => Exit | undefined} */
const findExit = (res) => Reflect.get(res, EXIT)

/**
 * Whether middleware inside the exit has wrapped a method. Without an exit, all middleware counts.
 * @type {(res: ServerResponse, name: 'writeHead' | 'end' | 'json' | 'send' | 'redirect') => boolean}
 */
const isWrapped = (res, name) => Object.hasOwn(res, name) && Reflect.get(res, name) !== findExit(res)?.seen[name]

/** @type {typeof api.storeResponses} */
function storeResponses (req, res, next) {
  addExit(res)
  next()
}

// Node's HTTP/1 server publishes each request before the application sees it.
subscribeOnce('http.server.request.start', ({ request, response }) => {
  if (!SAFE_METHODS.includes(request.method)) addExit(response)
})

module.exports = { findExit, isWrapped, storeResponses }
