'use strict'
// The class Guard; types.d.ts documents it.
/** @import { Source } from './connection' */
/** @import { GuardPool } from './pool' */
/** @import * as api from './types' */

const { CLAIM_TIMEOUT, Connection, withDeadline } = require('./connection')
const { Database } = require('./database')
const { Drain } = require('./drain')
const { createMiddleware } = require('./express')
const { runJob } = require('./job')
const { delayClosing, findOtherDatabase, followSettings, requireSettings } = require('./layers')
const { createLayer } = require('./layers/pg')
const { OwnPool, adoptPool, namesDatabase } = require('./pool')
const { confirmPaid, reconcile } = require('./reconcile')
const { Route } = require('./route')
const { SetupError, createWarner, refuse, refuseDatabase, testing } = require('./setup')
const { once, sql } = require('./sql')
const { isInTestTransaction, leaveTransaction } = require('./transaction')
const { checkInstallation, purge } = require('./upkeep')

/**
 * Returns a function that makes one of the guard's pools.
 * @type {(options: Omit<api.GuardOptions, 'schema' | 'claimTimeout' | 'maxWaiters' | 'htmlRefusals'>,
 *   claimTimeout: number) => () => GuardPool}
 */
function planPools ({ pool, settingsFrom, ...config }, claimTimeout) {
  if (pool && settingsFrom) throw new TypeError('Guard takes pool or settingsFrom, not both')
  if (!pool && !settingsFrom && !namesDatabase(config)) {
    throw new TypeError('Guard needs { connectionString }, { settingsFrom } or { pool }')
  }
  const other = findOtherDatabase(config.connectionString ?? settingsFrom)
  const shared = pool ? adoptPool(pool) : other && refuseDatabase(other)
  if (shared) return () => shared
  const readSettings = settingsFrom && requireSettings(settingsFrom)
  return () => new OwnPool(config, claimTimeout, readSettings)
}

/**
 * Returns the current connection settings of the guard's pools.
 * @type {(options: api.GuardOptions) => Promise<import('pg').ClientConfig>}
 */
async function readOwnSettings ({ pool, settingsFrom, ...config }) {
  if (pool) return pool.options
  const settings = settingsFrom && await followSettings(settingsFrom)()
  return { ...settings, password: settings?.password, ...config }
}

/**
 * Runs work outside the caller's transaction. Otherwise a rollback by the caller would undo the work's writes, while
 * its result, which commits separately, would stay stored.
 * @type {<T>(work: () => T) => T}
 */
const runApart = (work) => testing.standIn || isInTestTransaction() ? work() : leaveTransaction(work)

/** @implements {api.Guard} */
class Guard {
  /** @type {() => GuardPool} */
  #openPool
  /** Claims and transactions use separate pools, so that long transactions cannot starve the claims of other routes. */
  #claims
  #transactions
  #database
  #base
  #drain = new Drain()
  #warnOnce = createWarner()

  /** @param {api.GuardOptions} options */
  constructor (options) {
    const { schema, claimTimeout = CLAIM_TIMEOUT / 1000, maxWaiters, htmlRefusals, ...connection } = options ?? {}
    if (!(typeof claimTimeout === 'number' && claimTimeout > 0 && claimTimeout <= 3600)) throw new RangeError('claimTimeout must be above 0 and at most 3600 seconds')
    try {
      this.#openPool = planPools(connection, claimTimeout * 1000)
    } catch (error) {
      if (!testing.standIn) throw error
      this.#openPool = () => refuse(error) // under the stand-in, connection settings may be missing or mocked
    }
    this.#claims = this.#openPool()
    this.#transactions = this.#openPool()
    this.#database = new Database(this.#claims, schema, claimTimeout * 1000, maxWaiters)
    const drains = connection.pool && !testing.standIn ? delayClosing(connection.pool) : [this.#drain]
    const ownLayer = { ...createLayer(this.#transactions), drains, readSettings: () => readOwnSettings(connection) }
    this.#base = { database: this.#database, ownLayer, htmlRefusals }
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
    return new Route(guard.#base, options)
  }

  /**
   * For the testing module and the command; not public.
   * @param {Guard} guard @param {(database: Database, source: Source) => Promise<unknown>} work
   */
  static useDatabase (guard, work) {
    return guard.#useOnce((source) => work(guard.#database, source))
  }

  /** @type {api.Guard['run']} */
  run (scope, key, args, work, options) {
    const warn = (/** @type {string} */ message) => this.#warnOnce(message, 'run: ')
    const job = /** @type {(claim: api.Claim<any>) => unknown} */ (work)
    return runApart(() => runJob(this.#base, warn, scope, key, args, job, options))
  }

  /** @type {api.Guard['reconcile']} */
  reconcile (client, lookUp, settle, options) {
    return runApart(() => reconcile(this.#base, client, lookUp, settle, options))
  }

  /** @type {api.Guard['confirmPaid']} */
  confirmPaid (client, scope, key, settle, options) {
    return runApart(() => confirmPaid(this.#base, client, scope, key, settle, options))
  }

  /** @type {api.Guard['once']} */
  async once (options, work) {
    if (testing.standIn) {
      await work(testing.standIn.createClaim().tx)
      return true
    }
    const layer = this.#base.ownLayer
    const transaction = await layer.join(await layer.open(this.#database.claimTimeout), Infinity)
    const tx = /** @type {api.Client} */ (transaction.tx)
    let first
    try {
      first = await once(tx, { ...options, schema: this.#database.schema })
      if (first) await work(tx)
      await transaction.awaitHandler()
    } catch (error) {
      transaction.ended = true
      this.#transactions.noteError?.(error)
      await transaction.session.end(false)
      throw error
    }
    await transaction.session.end(true) // a duplicate also commits, so that it waits until the standby has the key
    return first
  }

  /** @type {api.Guard['install']} */
  async install (options) {
    if (testing.standIn) return
    const script = sql(this.#database.schema, { role: options?.role })
    await this.#useOnce(async (source) => {
      const connection = new Connection(source, await source.acquire())
      await connection.client.query(script).finally(() => connection.release())
    })
  }

  async check () {
    if (!testing.standIn) await this.#useOnce((source) => checkInstallation(this.#database, source))
  }

  async purge () {
    return testing.standIn ? 0 : this.#useOnce((source) => purge(this.#database, source))
  }

  /**
   * Runs work on a temporary pool, so that no connection stays open afterwards.
   * @template T
   * @param {(source: Source) => Promise<T>} work
   */
  async #useOnce (work) {
    const pool = this.#openPool()
    return work(pool).finally(() => pool.close?.())
  }

  async close () {
    if (!this.#drain.isIdle) await this.#drain.wait()
    await Promise.all([this.#claims.close?.(), this.#transactions.close?.(), testing.onClose?.(this)])
  }

  /**
   * NestJS calls this at startup. Problems of the installation are logged, and other errors are ignored. Neither is fatal, because an application
   * may start before its database is up or migrated.
   */
  async onApplicationBootstrap () {
    for (const pool of [this.#claims, this.#transactions]) pool.resume?.()
    await withDeadline(this.check(), performance.now() + this.#database.claimTimeout).catch((error) => {
      if (error instanceof SetupError) console.error(`payonce: ${error.message}`)
    })
  }

  /** NestJS calls this after it has closed the HTTP server. */
  onApplicationShutdown () {
    return this.close()
  }
}

module.exports = { Guard }
