'use strict'
// The Express middleware.
/** @import { NextFunction, Request, Response } from 'express' */
/** @import { Settings } from './attempt' */
/** @import { LegacyOptions, Middleware } from './types' */

const { Attempt } = require('./attempt')
const { Capture } = require('./capture')
const { watchErrors } = require('./errors')
const { hashBody, parseKey, readBody } = require('./request')
const { sendOutcome } = require('./response')

/** @type {(scope: unknown) => boolean} */
const isScope = (scope) => (typeof scope === 'string' && scope !== '') || typeof scope === 'bigint' || Number.isFinite(scope)

/** @type {(base: Pick<Settings, 'database' | 'transactions' | 'legacy'>, options: Omit<LegacyOptions, 'pool'>) => Middleware} */
function createMiddleware (base, options) {
  const { scope, recovers = false, lease = 60, ttl = 86400, limit = 1 << 20, store = [] } = options ?? {}
  /** @type {(scope: unknown) => boolean} */
  const accepts = (scope) => base.legacy ? scope !== undefined && scope !== '' : isScope(scope)
  if (typeof scope !== 'function' && !accepts(scope)) throw new TypeError("scope is required: it keeps one caller's responses from another")
  if (!(lease > 0 && lease <= 86400 && ttl - lease >= 0 && ttl <= 3650 * 86400 && limit >= 0)) {
    throw new RangeError('lease must be above 0 and at most 86400 seconds, ttl at least the lease and at most 3650 days, limit a number of bytes')
  }
  const settings = { ...base, recovers: Boolean(recovers), lease, ttl, limit, store }
  let warned = false

  /** @type {(req: Request, res: Response, next: NextFunction) => Promise<void>} */
  async function handle (req, res, next) {
    if (['GET', 'HEAD', 'OPTIONS', 'TRACE'].includes(req.method)) return next()
    const owner = typeof scope === 'function' ? await scope(req) : scope
    if (!accepts(owner)) {
      console.error('payonce: scope must return a non-empty string or a number; does the guard run after authentication?')
      return sendOutcome(res, owner ? 'failed' : 'scope_missing')
    }
    if (owner !== null) return guardRequest(settings, owner, req, res, next)
    if (!warned) console.warn('payonce: a request without a scope is not guarded; Guard.express rejects such requests')
    warned = true
    next()
  }
  return (req, res, next) => handle(/** @type {Request} */ (req), /** @type {Response} */ (res), next).catch(next)
}

/** @type {(settings: Settings, scope: unknown, req: Request, res: Response, next: NextFunction) => Promise<void>} */
async function guardRequest (settings, scope, req, res, next) {
  if (req.claim?.downstreamKey) throw new Error('this request is guarded twice')
  const keys = req.headersDistinct['idempotency-key'] ?? []
  if (keys.length !== 1) return sendOutcome(res, keys.length ? 'key_repeated' : 'key_missing')
  const key = parseKey(keys[0])
  if (!key) return sendOutcome(res, 'key_invalid')
  const body = await readBody(req, settings.limit)
  if (typeof body === 'string') return sendOutcome(res, body)
  // Node.js discards the body of a client that has left.
  const isOver = () => req.socket.readable === false || res.headersSent
  if (isOver()) return

  const [hash, rawHash] = hashBody(req, body)
  const target = `${req.method} ${req.originalUrl.replace(/^([^?]*)\?$/, '$1')}`
  const attempt = new Attempt(settings, { scope, key, target, hash, rawHash })
  const refusal = await attempt.begin()
  if (refusal) return sendOutcome(res, refusal)
  if (isOver()) return attempt.cancel()

  const hasFailed = settings.transactions && watchErrors(req)
  const capture = new Capture(res)
  req.claim = attempt.start(() => settings.transactions ? capture.abort() : capture.releaseSocket())
  next()
  const response = await capture.response
  // An error handler's page or redirect must not commit half of the work.
  const replacement = await attempt.finish(response && response.status < 400 && hasFailed?.() ? null : response)
  if (!response) capture.flush(null, () => res.destroy())
  else if (replacement) capture.flush(null, () => sendOutcome(res, replacement))
  else capture.flush(response, () => res.end(response.body))
}

module.exports = { createMiddleware }
