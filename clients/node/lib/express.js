'use strict'
// The Express middleware, which Fastify routes call too.
/** @import { ErrorRequestHandler, Request, Response } from 'express' */
/** @import { Progress, Route } from './route' */
/** @import { Middleware } from './types' */

const { isWrapped } = require('./exit')
const { PROGRESS } = require('./fastify')

/** @type {WeakMap<object, string[]>} For each route, the HTTP methods to which noteError has been added. */
const watched = new WeakMap()

/** @type {ErrorRequestHandler} */
function noteError (error, req, res, next) {
  const progress = Reflect.get(res, PROGRESS)
  if (progress && !res.headersSent) progress.failed = true
  return next(error)
}

/**
 * Express does not tell a middleware that a later handler failed, so an error handler is added to the end of the route.
 * @type {(req: Request, progress: Progress) => void}
 */
function watchRoutes (req, progress) {
  const method = req.method.toLowerCase()
  let current = req.route
  /** @param {Request['route']} route */
  const watch = (route) => {
    current = route
    progress.isRouted = Boolean(route) || !req.app
    if (!route || watched.get(route)?.includes(method)) return
    watched.set(route, [...watched.get(route) ?? [], method])
    route[method](noteError)
  }
  watch(current)
  Object.defineProperty(req, 'route', { configurable: true, enumerable: true, get: () => current, set: watch })
}

/**
 * Notes the handler's own status if earlier middleware has wrapped res.json or res.send. Such a wrapper gets the
 * response before the guard does.
 * @type {(res: Response, progress: Progress) => void}
 */
function watchStatus (res, progress) {
  for (const name of /** @type {const} */ (['json', 'send'])) {
    if (!isWrapped(res, name)) continue
    const wrapper = res[name]
    res[name] = (...args) => {
      if (!progress.failed) progress.status ??= res.statusCode
      return wrapper.apply(res, args)
    }
  }
}

/** @type {(route: Route) => Middleware} */
const createMiddleware = (route) => (request, response, next) => {
  const [req, res] = /** @type {[Request, Response]} */ ([request, response])
  /** @param {Progress} progress */
  const watch = (progress) => {
    Reflect.set(res, PROGRESS, progress)
    watchRoutes(req, progress)
    watchStatus(res, progress)
  }
  return route.handle(req, res, { run: next, watch }).catch(next)
}

module.exports = { createMiddleware }
