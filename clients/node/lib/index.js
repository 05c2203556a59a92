'use strict'
// The public API; types.d.ts documents it.
/** @import * as api from './types' */

const { Pool } = require('pg')
const { LeaseLostError } = require('./attempt')
const { FINISH_TIMEOUT, Database } = require('./database')
const { createMiddleware } = require('./express')
const { once, sql } = require('./sql')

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
    const open = () => new Database(pool ?? new Pool({ connectionTimeoutMillis: FINISH_TIMEOUT, allowExitOnIdle: true, ...config }), schema)
    // Two pools, so that long transactions cannot starve claims and replays.
    this.#database = open()
    this.#transactions = open()
    this.#schema = schema
    this.#ownsPools = !pool
  }

  /** @type {api.Guard['express']} */
  express (options) {
    return createMiddleware({ database: this.#database, transactions: options?.transaction ? this.#transactions : undefined, legacy: false }, options)
  }

  /** @type {api.Guard['once']} */
  async once (options, work) {
    const connection = await this.#transactions.begin(FINISH_TIMEOUT)
    let first = false
    await connection.end(async () => {
      first = await once(connection.tx, { ...options, schema: this.#schema })
      if (first) await work(connection.tx)
      await connection.unseal()
      return true // a duplicate commits too, to wait for the standby
    })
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
  return createMiddleware({ database: new Database(options.pool, options.schema), legacy: true }, options)
}

module.exports = { Guard, LeaseLostError, idempotencyGuard, once, sql }
