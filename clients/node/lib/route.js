'use strict'
// Guards the requests of one route. The Express and NestJS adapters only start the handler and report its progress.
/** @import { Request, Response } from 'express' */
/** @import { Settings } from './attempt' */
/** @import { Database, Row } from './database' */
/** @import { StandIn } from './testing' */
/** @import { Layer } from './transaction' */
/** @import { RouteOptions } from './types' */
/**
 * ownLayer is the pool for `transaction: true`.
 * @typedef {{ database: Database, ownLayer: Layer, htmlRefusals?: boolean }} Base
 */
/**
 * What a framework's adapter has seen of the handler.
 * @typedef {object} Progress
 * @property {boolean} failed It threw before it responded.
 * @property {boolean} isRouted A route has matched. Otherwise the response is the router's own.
 * @property {number} [status] Its own status, if other code may change that before the guard gets the response.
 * @property {unknown} [location] The Location that went with that status, if it is known.
 */
/**
 * run starts the handler. It is not called if the guard sends its own response. watch keeps a Progress up to date.
 * @typedef {{ run: () => void, watch: (progress: Progress) => void }} Handler
 */

const { AsyncResource } = require('node:async_hooks')
const { Attempt } = require('./attempt')
const { Delivery, canSeeExit } = require('./delivery')
const { useDictionaryMode } = require('./dictionary')
const { hashBody } = require('./fingerprint')
const { isChooser, joinClient, joinOption } = require('./layers')
const { serializeNote } = require('./note')
const { readOptions } = require('./options')
const { SAFE_METHODS, callOption, findKey, readBody, readHeaderKey } = require('./request')
const { sendOutcome } = require('./response')
const { formatScope, hasOnePart, isScopeMissing } = require('./scope')
const { STAND_IN_HINT, createWarner, testing } = require('./setup')

const NO_EXIT = "the handler did not run, because the guard cannot see this server's responses leave; add " +
  "app.use(storeResponses) of 'payonce' before all other middleware"
const TENANTS = 'this route seems to serve several tenants, but its scope has one part; unless that is unique across tenants, return [tenant, user]'

/**
 * Whether it is too late to run the handler: a response was already sent, or the client has disconnected. After a disconnect, Node.js
 * discards the request's body.
 * @type {(req: Request, res: Response) => boolean}
 */
const isOver = (req, res) =>
  res.headersSent || (req.httpVersionMajor === 2 ? req.aborted : req.socket.readable === false)

/**
 * Names a route for the log by its pattern, because the actual path may contain IDs.
 * @type {(req: Request) => string}
 */
const nameRoute = (req) => req.route ? `${req.method} ${req.route.path}: ` : ''

/** @type {(res: Response) => AbortSignal} */
function watchClient (res) {
  const controller = new AbortController()
  res.once('close', () => controller.abort())
  return controller.signal
}

/** @type {(req: Request, note: (req: Request) => unknown) => Promise<string>} */
const readNote = async (req, note) => serializeNote(await callOption(req, 'note', note))

class Route {
  #base
  #options
  #choose
  /** @type {Settings | undefined} The cached settings, if all requests of the route use the same client. */
  #fixed
  #warnOnce = createWarner()
  /**
   * @type {WeakMap<Request, (handler: Handler) => void>} For each running request, a function that runs its handler again under the
   *   same claim. It is used when a NestJS interceptor retries the handler.
   */
  #running = new WeakMap()

  /** @param {Base} base @param {RouteOptions} options */
  constructor (base, options) {
    this.#base = base
    this.#options = readOptions(options)
    const { transaction } = this.#options
    this.#choose = isChooser(transaction) ? transaction : undefined
    if (!this.#choose && !testing.standIn) this.#fixed = this.#join(transaction)
  }

  /** @param {unknown} client @returns {Settings} */
  #join (client) {
    const { database, ownLayer } = this.#base
    const layer = this.#choose ? joinClient(client) : joinOption(client, ownLayer)
    return { ...this.#options, database, layer }
  }

  /** @param {Request} req */
  async #findSettings (req) {
    return this.#choose ? this.#join(await this.#choose(req)) : (this.#fixed ??= this.#join(this.#options.transaction))
  }

  /** @param {Response} res @param {Row | string} outcome */
  #send (res, outcome) {
    sendOutcome(res, outcome, this.#base.htmlRefusals)
  }

  /** @param {Request} req */
  #findKey (req) {
    return this.#options.key ? findKey(req, this.#options.key) : readHeaderKey(req)
  }

  /** @param {Request} req @param {Response} res @param {Handler} handler */
  async handle (req, res, handler) {
    if (SAFE_METHODS.includes(req.method)) return handler.run()
    if (this.#running.has(req)) return this.#running.get(req)?.(handler)
    if (testing.standIn) return this.#handleInTest(testing.standIn, req, res, handler)
    if (!req.headers) throw new TypeError(`the guard was called without an HTTP request. ${STAND_IN_HINT}`)
    useDictionaryMode(req, 'res')
    useDictionaryMode(res, 'req')
    const { scope: findScope, optional, limit, fingerprint } = this.#options
    const { key, mayRepeat, problem } = await this.#findKey(req)
    if (problem === 'key_missing' && optional) return this.#run(new Attempt(await this.#findSettings(req), null), req, res, handler)
    const found = typeof findScope === 'function' ? await findScope(req) : findScope
    const scope = formatScope(found)
    if (scope === undefined) {
      console.error('payonce: scope must return a non-empty string, a number or an array of these; does the guard run after authentication?')
      return this.#send(res, isScopeMissing(found) ? 'scope_missing' : 'failed')
    }
    if (problem !== undefined) return this.#send(res, problem)
    const body = await readBody(req, limit)
    if (typeof body === 'string') return this.#send(res, body)
    const [hash, previousHash] = await hashBody(req, body, fingerprint)
    const target = `${req.method} ${req.originalUrl.replace(/^([^?]*)\?$/, '$1')}`
    const note = this.#options.note && await readNote(req, this.#options.note)
    const identity = { scope, key, mayRepeat, target, hash, previousHash, note }
    const settings = await this.#findSettings(req)
    if (!settings.layer && !canSeeExit(res)) {
      console.error(`payonce: ${NO_EXIT}`)
      return this.#send(res, 'failed')
    }
    const attempt = new Attempt(settings, identity)
    await this.#run(attempt, req, res, handler)
    if ((this.#choose || attempt.transaction?.setsSearchPath) && hasOnePart(found)) this.#warnOnce(TENANTS)
  }

  /**
   * Runs the handler without a claim in the database. Tests often skip authentication, so an invalid scope or note causes only a warning.
   * @param {StandIn} standIn @param {Request} req @param {Response} res @param {Handler} handler
   */
  async #handleInTest (standIn, req, res, handler) {
    const scope = req.headers && await this.#checkScope(req)
    if (req.headers && this.#options.note) {
      await readNote(req, this.#options.note)
        .catch((error) => this.#warnOnce(`without the stand-in, this request would fail because of its note: ${error}`))
    }
    const client = this.#choose ? await this.#choose(req) : this.#options.transaction
    const { key } = req.headers ? await this.#findKey(req) : { key: undefined }
    const claim = standIn.createClaim(key ?? (this.#options.optional ? '' : undefined), client, scope)
    const layer = standIn.join(client)
    if (layer) return this.#run(new Attempt({ ...this.#options, ...this.#base, layer }, null, claim), req, res, handler)
    req.claim = claim
    handler.run()
  }

  /** @param {Request} req */
  async #checkScope (req) {
    const { scope } = this.#options
    try {
      const found = formatScope(typeof scope === 'function' ? await scope(req) : scope)
      if (found === undefined) throw new Error('it identifies nobody')
      return found
    } catch (error) {
      this.#warnOnce(`without the stand-in, this request would fail because of its scope: ${error}`)
    }
  }

  /** @param {Attempt} attempt @param {Request} req @param {Response} res @param {Handler} handler */
  async #run (attempt, req, res, handler) {
    if (req.claim?.downstreamKey) throw new Error('this request is guarded twice')
    if (isOver(req, res)) return
    const refusal = await attempt.begin(this.#options.wait > 0 ? watchClient(res) : undefined)
    if (refusal) return this.#send(res, refusal)
    if (isOver(req, res)) return attempt.cancel()

    const { transaction } = attempt
    if (transaction) transaction.warn = (message) => this.#warnOnce(message, nameRoute(req))
    const joined = transaction?.client && this.#options.ambient ? transaction : undefined
    const delivery = new Delivery(res, () => transaction?.noteResponse())
    req.claim = attempt.start(() => transaction ? delivery.abort() : delivery.stopWaiting())
    const { emit } = req
    /** @type {Progress} */
    let progress = { failed: false, isRouted: true }
    /** @param {Handler} current */
    const run = (current) => {
      progress = { failed: false, isRouted: true }
      current.watch(progress)
      if (!joined) return current.run()
      joined.enter(() => {
        // Bind the request's events to the transaction's async context. Otherwise a body parser after the guard would resume the
        // handler outside the transaction.
        if (!req.readableEnded) req.emit = AsyncResource.bind(emit, 'payonce', req)
        current.run()
      })
    }
    this.#running.set(req, run)
    run(handler)
    const response = await delivery.receive()
    this.#running.delete(req)
    if (joined && req.emit !== emit) req.emit = emit
    const replacement = await attempt.finish(response, {
      raised: progress.failed,
      isRouted: progress.isRouted,
      wasReplaced: delivery.wasReplaced(progress),
      passOut: () => delivery.passOut(progress)
    }) ?? (delivery.isBroken && 'unconfirmed')
    if (replacement && (response || attempt.waitedForItself)) delivery.replace(() => this.#send(res, replacement))
    else delivery.send()
  }
}

module.exports = { Route }
