'use strict'
// The public API; types.d.ts documents it.
/** @import * as api from './types' */

const { Pool } = require('pg')
const { LeaseLostError } = require('./attempt')
const { FINISH_TIMEOUT } = require('./connection')
const { Database } = require('./database')
const { createMiddleware } = require('./express')
const { joinClient } = require('./layers')
const { beginOn } = require('./layers/pg')
const { Route } = require('./route')
const { once, sql } = require('./sql')
const { outsideTransaction } = require('./transaction')

// pg would close a connection after 10 idle seconds, and a new session has to compile the functions again.
const POOL_DEFAULTS = { connectionTimeoutMillis: FINISH_TIMEOUT, idleTimeoutMillis: 0, keepAlive: true, keepAliveInitialDelayMillis: 60000, allowExitOnIdle: true }

/** @implements {api.Guard} */
class Guard {
  #database
  #transactions
  #schema
  #ownsPools

  /** @param {api.GuardOptions} options */
  constructor (options) {
    const { pool, schema, ...config } = options ?? {}
    if (!pool && !config.connectionString && !config.host && !config.database) throw new TypeError('Guard needs { connectionString } or { pool }')
    const open = () => new Database(pool ?? new Pool({ ...POOL_DEFAULTS, ...config }), schema)
    // Two pools, so that long transactions cannot starve claims and replays.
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
    const begin = !client ? undefined : typeof client === 'object' || typeof client === 'function' ? joinClient(client) : beginOn(guard.#transactions.source, null)
    return new Route({ database: guard.#database, begin, legacy: false }, options)
  }

  /** @type {api.Guard['once']} */
  async once (options, work) {
    const transaction = await beginOn(this.#transactions.source, null)(FINISH_TIMEOUT, Infinity)
    const tx = /** @type {api.Client} */ (transaction.tx)
    let first
    try {
      first = await once(tx, { ...options, schema: this.#schema })
      if (first) await work(tx)
    } catch (error) {
      await transaction.rollBack()
      throw error
    }
    await transaction.commitIf(async () => true) // a duplicate commits too, to wait for the standby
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
