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
 * Returns the status and the Location that Express would send for these arguments of res.redirect.
 * @type {(res: Response, args: unknown[]) => Partial<Progress>}
 */
function readRedirect (res, args) {
  const url = args.find((argument) => typeof argument === 'string')
  /** @type {Partial<Progress>} */
  const redirect = { status: args.find((argument) => typeof argument === 'number') ?? 302 }
  // res.location encodes the URL. It is called on a stand-in, so that the response does not change.
  const set = (/** @type {string} */ name, /** @type {string} */ text) => { redirect.location = text }
  if (url) res.location.call({ req: res.req, set }, url)
  return redirect
}

/**
 * Returns a wrapper that notes the handler's own status, before middleware's wrapper gets the response.
 * @type {(res: any, name: string, wrapper: Function | undefined) => Function | undefined}
 */
const watchWrapper = (res, name, wrapper) => wrapper && ((/** @type {unknown[]} */ ...args) => {
  const progress = res[PROGRESS]
  if (!progress.failed && progress.status === undefined) {
    const current = { status: res.statusCode, location: res.getHeader('location') }
    Object.assign(progress, name === 'redirect' ? readRedirect(res, args) : current)
  }
  return wrapper.apply(res, args)
})

const SENDERS = /** @type {const} */ (['json', 'send', 'redirect', 'end'])
const WRAPPERS = Symbol('payonce.wrappers')

// All responses share these accessors. V8 would keep a closure's request alive until its next full garbage collection.
/** @type {Record<string, PropertyDescriptor & ThisType<any>>} */
const ACCESSORS = {}
for (const name of SENDERS) {
  ACCESSORS[name] = {
    configurable: true,
    get () { return this[WRAPPERS][name] ?? Object.getPrototypeOf(this)[name] },
    set (wrapper) { this[WRAPPERS][name] = watchWrapper(this, name, wrapper) }
  }
}

/**
 * Watches each wrapper that gets the response before the guard does. Middleware after the guard has yet to install its
 * wrappers, so a setter waits for them.
 * @param {any} res
 */
function watchStatus (res) {
  /** @type {Record<string, Function | undefined>} */
  const wrappers = {}
  for (const name of SENDERS) {
    if (!Object.hasOwn(res, name)) continue
    // res.end is now the guard's.
    wrappers[name] = name !== 'end' && isWrapped(res, name) ? watchWrapper(res, name, res[name]) : res[name]
  }
  res[WRAPPERS] = wrappers
  Object.defineProperties(res, ACCESSORS)
}

/** @type {(route: Route) => Middleware} */
const createMiddleware = (route) => (request, response, next) => {
  const [req, res] = /** @type {[Request, Response]} */ ([request, response])
  /** @param {Progress} progress */
  const watch = (progress) => {
    Reflect.set(res, PROGRESS, progress)
    watchRoutes(req, progress)
    watchStatus(res)
  }
  return route.handle(req, res, { run: next, watch }).catch(next)
}

module.exports = { createMiddleware }
