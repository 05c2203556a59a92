'use strict'
// Guards the requests of one route. The Express and NestJS adapters only start the handler and report its errors.
/** @import { Request, Response } from 'express' */
/** @import { Identity, Settings } from './attempt' */
/** @import { LegacyOptions } from './types' */
/**
 * Starts the handler. It is not called if the guard responds itself.
 * @typedef {{ run: () => void, watchErrors: () => () => boolean }} Handler
 */

const { AsyncResource } = require('node:async_hooks')
const { Attempt } = require('./attempt')
const { Capture } = require('./capture')
const { findKey, hashBody, readBody, readHeaderKey } = require('./request')
const { sendOutcome } = require('./response')

const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS', 'TRACE']

/** @type {(scope: unknown) => boolean} */
const isScope = (scope) => (typeof scope === 'string' && scope !== '') || typeof scope === 'bigint' || Number.isFinite(scope)

/**
 * Node.js discards the body of a client that has left.
 * @type {(req: Request, res: Response) => boolean}
 */
const isOver = (req, res) => res.headersSent || req.socket.readable === false

class Route {
  /** @type {Settings} */
  #settings
  #scope
  #key
  #optional
  #warned = false

  /** @param {Pick<Settings, 'database' | 'layer' | 'legacy'>} base @param {Omit<LegacyOptions, 'pool'>} options */
  constructor (base, options) {
    const { scope, key, optional, classify, durableClaim, recovers = false, lease = 60, ttl = 86400, limit = 1 << 20, store = [] } = options ?? {}
    const durable = Boolean(durableClaim || recovers || !base.layer?.source)
    if (durable && base.layer && !durableClaim && !recovers) {
      console.warn('payonce: this Prisma client does not use @prisma/adapter-pg directly, so each claim costs a commit; set durableClaim to accept that')
    }
    this.#settings = { ...base, durable, recovers: Boolean(recovers), classify, lease, ttl, limit, store }
    if (typeof scope !== 'function' && !this.#accepts(scope)) throw new TypeError("scope is required: it keeps one caller's responses from another")
    if (!(lease > 0 && lease <= 86400 && ttl - lease >= 0 && ttl <= 3650 * 86400 && limit >= 0)) {
      throw new RangeError('lease must be above 0 and at most 86400 seconds, ttl at least the lease and at most 3650 days, limit a number of bytes')
    }
    if ([key, classify].some((option) => option !== undefined && typeof option !== 'function')) throw new TypeError('key and classify must be functions')
    this.#scope = scope
    this.#key = key
    this.#optional = Boolean(optional)
  }

  /** @param {unknown} scope */
  #accepts (scope) {
    return this.#settings.legacy ? scope !== undefined && scope !== '' : isScope(scope)
  }

  /** @param {Request} req @param {Response} res @param {Handler} handler */
  async handle (req, res, handler) {
    if (SAFE_METHODS.includes(req.method)) return handler.run()
    const { key, problem } = this.#key ? await findKey(req, this.#key) : readHeaderKey(req)
    if (problem === 'key_missing' && this.#optional) return this.#attempt(null, req, res, handler)
    const scope = typeof this.#scope === 'function' ? await this.#scope(req) : this.#scope
    if (!this.#accepts(scope)) {
      console.error('payonce: scope must return a non-empty string or a number; does the guard run after authentication?')
      return sendOutcome(res, scope ? 'failed' : 'scope_missing')
    }
    if (scope === null) {
      if (!this.#warned) console.warn('payonce: a request without a scope is not guarded; Guard.express rejects such requests')
      this.#warned = true
      return handler.run()
    }
    if (problem !== undefined) return sendOutcome(res, problem)
    const body = await readBody(req, this.#settings.limit)
    if (typeof body === 'string') return sendOutcome(res, body)
    const [hash, rawHash] = hashBody(req, body)
    const target = `${req.method} ${req.originalUrl.replace(/^([^?]*)\?$/, '$1')}`
    return this.#attempt({ scope: isScope(scope) ? String(scope) : scope, key, target, hash, rawHash }, req, res, handler)
  }

  /** @param {Identity | null} identity @param {Request} req @param {Response} res @param {Handler} handler */
  async #attempt (identity, req, res, handler) {
    if (req.claim?.downstreamKey) throw new Error('this request is guarded twice')
    if (isOver(req, res)) return
    const attempt = new Attempt(this.#settings, identity)
    const refusal = await attempt.begin()
    if (refusal) return sendOutcome(res, refusal)
    if (isOver(req, res)) return attempt.cancel()

    const { transaction } = attempt
    const hasFailed = this.#settings.legacy ? () => false : handler.watchErrors()
    const capture = new Capture(res, () => transaction?.noteResponse())
    req.claim = attempt.start(() => transaction ? capture.abort() : capture.releaseSocket())
    const { emit } = req
    if (!transaction?.client) {
      handler.run()
    } else {
      transaction.enter(() => {
        // A body parser after the guard continues from the socket's events, which would leave the transaction.
        if (!req.readableEnded) req.emit = AsyncResource.bind(emit, 'payonce', req)
        handler.run()
      })
    }
    const response = await capture.response
    if (transaction?.client) req.emit = emit
    const replacement = await attempt.finish(response, hasFailed())
    if (!response) capture.flush(null, () => res.destroy())
    else if (replacement) capture.flush(null, () => sendOutcome(res, replacement))
    else capture.flush(response, () => res.end(response.body))
  }
}

module.exports = { Route }
