'use strict'
// The public API; types.d.ts documents it.
/** @import * as api from './types' */

const { LeaseLostError } = require('./attempt')
const { Database } = require('./database')
const { createMiddleware } = require('./express')
const { followSettings, joinClient } = require('./layers')
const { createLayer } = require('./layers/pg')
const { createPool } = require('./pool')
const { Route } = require('./route')
const { once, sql } = require('./sql')
const { outsideTransaction } = require('./transaction')

/** @implements {api.Guard} */
class Guard {
  #database
  #transactions
  #schema
  #ownsPools

  /** @param {api.GuardOptions} options */
  constructor (options) {
    const { pool, schema, settingsFrom, ...config } = options ?? {}
    if (!pool && !settingsFrom && !config.connectionString && !config.host && !config.database) {
      throw new TypeError('Guard needs { connectionString }, { settingsFrom } or { pool }')
    }
    if (pool && settingsFrom) throw new TypeError('Guard takes pool or settingsFrom, not both')
    const open = () => new Database(pool ?? createPool(config, settingsFrom && followSettings(settingsFrom)), schema)
    // Two pools, so that long transactions cannot starve durable claims.
    this.#database = open()
    this.#transactions = open()
    this.#schema = schema
    this.#ownsPools = !pool
  }

  /** @type {api.Guard['express']} */
  express (options) {
    return createMiddleware(Guard.createRoute(this, options))
  }

  /**
   * For the framework adapters; not public.
   * @param {Guard} guard @param {api.RouteOptions} options
   */
  static createRoute (guard, options) {
    const client = options?.transaction
    const layer = !client ? undefined : typeof client === 'object' || typeof client === 'function' ? joinClient(client) : createLayer(guard.#transactions.source, null)
    return new Route({ database: guard.#database, layer, legacy: false }, options)
  }

  /** @type {api.Guard['once']} */
  async once (options, work) {
    const layer = createLayer(this.#transactions.source, null)
    const transaction = await layer.join(await layer.begin(Infinity), Infinity)
    const tx = /** @type {api.Client} */ (transaction.tx)
    let first
    try {
      first = await once(tx, { ...options, schema: this.#schema })
      if (first) await work(tx)
      await transaction.awaitHandler()
    } catch (error) {
      transaction.ended = true
      await transaction.session.end(null)
      throw error
    }
    await transaction.session.end(async () => true) // a duplicate commits too, to wait for the standby
    return first
  }

  async install () {
    await this.#database.pool.query(sql(this.#schema))
  }

  async close () {
    if (this.#ownsPools) await Promise.all([this.#database.pool.end(), this.#transactions.pool.end()])
  }
}

/** @type {typeof api.idempotencyGuard} */
function idempotencyGuard (options) {
  return createMiddleware(new Route({ database: new Database(options.pool, options.schema), legacy: true }, options))
}

module.exports = { Guard, LeaseLostError, idempotencyGuard, once, outsideTransaction, sql }
