'use strict'
// The Express middleware.
/** @import { ErrorRequestHandler, Request, Response } from 'express' */
/** @import { Route } from './route' */
/** @import { Middleware } from './types' */

/** @type {WeakSet<Request>} */
const failed = new WeakSet()
/** @type {WeakMap<object, string[]>} For each route, the HTTP methods to which noteError has been added. */
const watched = new WeakMap()

/** @type {ErrorRequestHandler} */
function noteError (error, req, res, next) {
  if (!res.headersSent) failed.add(req)
  return next(error)
}

/**
 * Express does not tell a middleware that a later handler failed, so an error handler is added to the end of the route.
 * Returns a function that reports whether the route failed before it responded.
 * @type {(req: Request) => () => boolean}
 */
function watchErrors (req) {
  const method = req.method.toLowerCase()
  let current = req.route
  /** @param {Request['route']} route */
  const watch = (route) => {
    current = route
    if (!route || watched.get(route)?.includes(method)) return
    watched.set(route, [...watched.get(route) ?? [], method])
    route[method](noteError)
  }
  watch(current)
  Object.defineProperty(req, 'route', { configurable: true, enumerable: true, get: () => current, set: watch })
  return () => failed.has(req)
}

/** @type {(route: Route) => Middleware} */
const createMiddleware = (route) => (request, res, next) => {
  const req = /** @type {Request} */ (request)
  return route.handle(req, /** @type {Response} */ (res), { run: next, watchErrors: () => watchErrors(req) }).catch(next)
}

module.exports = { createMiddleware }
