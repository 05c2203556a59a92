'use strict'
// The guard's own pools. They connect only when a route needs them.
/** @import { ClientConfig, PoolClient, PoolConfig } from 'pg' */
/** @import { Source } from './connection' */
/** @typedef {() => ClientConfig | Promise<ClientConfig>} ReadSettings */
/** @typedef {Source & Partial<Pick<OwnPool, 'close' | 'resume'>>} GuardPool */

const { Client, Pool } = require('pg')
const { FINISH_TIMEOUT, READ_ONLY, commitCall, describePool, hasIdleClient, isPoolFull } = require('./connection')
const { STAND_IN_HINT, refuse, testing } = require('./setup')
const { outsideTransaction } = require('./transaction')

// Keep idle connections open. By default pg closes them after 10 seconds, and each new session has to compile the guard's
// functions again.
const DEFAULTS = { idleTimeoutMillis: 0, keepAlive: true, keepAliveInitialDelayMillis: 60000, allowExitOnIdle: true }
// A request that is still running after close() may open a new connection. Close that connection after one idle second, because a
// test's DROP DATABASE waits only five seconds for other sessions.
const AFTER_CLOSE = { idleTimeoutMillis: 1000, min: 0 }
const SHOW_READ_ONLY = { name: '', text: 'SHOW transaction_read_only', values: [] }
const PROBE_PAUSE = 500 // milliseconds between two tries to reach a host that takes writes

/**
 * Adds an error listener if the pool has none. Without one, a database restart would crash the process.
 * @type {(pool: Pool) => Pool}
 */
const listenForErrors = (pool) => pool.listenerCount('error') ? pool : pool.on('error', (error) => console.warn('payonce: lost an idle connection:', error.message))

/** @type {(settings: ClientConfig) => boolean} */
const namesDatabase = ({ connectionString, host, database }) => Boolean(connectionString || host || database)

/**
 * Rethrows an error of connecting. Older versions of pg attach a malformed URL to it, including the password.
 * @type {(error: any) => never}
 */
function hideUrl (error) {
  if (error?.code === 'ERR_INVALID_URL') delete error.input
  throw error
}

/** @implements {Source} */
class OwnPool {
  #config
  #claimTimeout
  #defaults
  #readSettings
  /** @type {ClientConfig} */
  #settings = {}
  /** @type {Pool | undefined} */
  #pool
  #closed = false
  /** @type {Promise<unknown>} */
  #ending = Promise.resolve()
  /** Counts the moves to another host. Connections of an earlier generation are closed instead of being reused. */
  #generation = 0
  /** @type {WeakMap<PoolClient, number>} */
  #generations = new WeakMap()
  #nextProbe = 0

  /**
   * @param {PoolConfig} config @param {number} claimTimeout
   * @param {ReadSettings} [readSettings] Gives each new connection the application's current settings, such as a rotated password.
   */
  constructor (config, claimTimeout, readSettings) {
    this.#config = config
    this.#claimTimeout = claimTimeout
    this.#defaults = { ...DEFAULTS, connectionTimeoutMillis: Math.max(claimTimeout, FINISH_TIMEOUT) }
    this.#readSettings = readSettings
  }

  #open () {
    // Copy the password explicitly. pg and Knex make that property non-enumerable, so the spread omits it.
    const describe = () => ({ ...this.#defaults, ...this.#settings, password: this.#settings.password, ...this.#config })
    /** @type {any} The application's pool may have a class of its own, which adds a token, for example. */
    const FollowingClient = function () {
      const settings = /** @type {any} */ (describe())
      return new (settings.Client ?? Client)(settings)
    }
    return listenForErrors(new Pool({ ...this.#defaults, ...this.#config, ...this.#readSettings && { Client: FollowingClient }, ...this.#closed && AFTER_CLOSE }))
  }

  async acquire () {
    for (;;) {
      const client = await this.#connect().catch(hideUrl)
      if (!this.#generations.has(client)) this.#generations.set(client, this.#generation)
      if (this.#generations.get(client) === this.#generation) return client
      client.release(true)
    }
  }

  async #connect () {
    const pool = this.#pool
    const mayConnect = !pool || (pool.idleCount <= pool.waitingCount && !(pool.totalCount >= pool.options?.max))
    if (mayConnect && this.#readSettings) this.#settings = await this.#readSettings()
    return outsideTransaction(() => (this.#pool ??= this.#open()).connect())
  }

  /** @param {PoolClient} client @param {boolean} broken */
  release (client, broken) {
    client.release(broken)
  }

  /**
   * If the database has become read-only, opens a connection beside the pool, which may be full. Only if that one
   * takes writes are the pool's connections replaced. Until then they still serve replays.
   * @param {any} error
   */
  noteError (error) {
    if (error?.code !== READ_ONLY || this.#closed || performance.now() < this.#nextProbe) return
    this.#nextProbe = Infinity
    const probe = new OwnPool(this.#config, this.#claimTimeout, this.#readSettings)
    commitCall(probe, SHOW_READ_ONLY, this.#claimTimeout)
      .then((row) => { if (row.transaction_read_only === 'off') this.#generation++ })
      .finally(() => {
        this.#nextProbe = performance.now() + PROBE_PAUSE
        return probe.close()
      })
      .catch((cause) => console.warn('payonce: the database is read-only, and a new connection failed:', String(cause)))
  }

  isFull () {
    return this.#pool !== undefined && isPoolFull(this.#pool)
  }

  hasIdle () {
    return hasIdleClient(this.#pool)
  }

  isClosed () {
    return false
  }

  /** Closes the pool. A request that is still running can store its response afterwards, on a short-lived connection. */
  async close () {
    this.#closed = true
    this.#ending = Promise.all([this.#ending, this.#pool?.end()]).then(() => {})
    this.#pool = undefined
    await this.#ending
  }

  /** Undoes close(), so that idle connections are kept again when another application instance reuses the guard. */
  resume () {
    this.#closed = false
  }
}

/**
 * Wraps a pool that the application has reserved for the guard. The application is responsible for closing it.
 * @type {(pool: Pool) => Source}
 */
function adoptPool (pool) {
  if (typeof pool?.totalCount !== 'number') {
    const error = new TypeError(`the guard needs a pg.Pool: a claim in a request's own transaction would be lost in a crash. ${STAND_IN_HINT}`)
    if (testing.standIn) return refuse(error)
    throw error
  }
  return describePool(listenForErrors(pool), () => outsideTransaction(() => pool.connect()))
}

module.exports = { OwnPool, adoptPool, namesDatabase }
