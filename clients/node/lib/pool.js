'use strict'
// The guard's own pools. They connect only when a route needs them.
/** @import { ClientConfig, PoolConfig } from 'pg' */
/** @typedef {() => ClientConfig | Promise<ClientConfig>} ReadSettings */

const { Client, Pool } = require('pg')
const { FINISH_TIMEOUT } = require('./connection')

// pg would close a connection after 10 idle seconds, and a new session has to compile the functions again.
const DEFAULTS = { connectionTimeoutMillis: FINISH_TIMEOUT, idleTimeoutMillis: 0, keepAlive: true, keepAliveInitialDelayMillis: 60000, allowExitOnIdle: true }

/**
 * With readSettings, each new connection gets the application's current settings, such as a rotated password.
 * @type {(config: PoolConfig, readSettings?: ReadSettings) => Pool}
 */
function createPool (config, readSettings) {
  if (!readSettings) return new Pool({ ...DEFAULTS, ...config })
  /** @type {ClientConfig} */
  let settings
  class FollowingClient extends Client {
    constructor () {
      super({ ...DEFAULTS, ...settings, password: settings.password, ...config }) // pg and Knex hide the password from a copy
    }
  }
  const pool = new Pool({ ...DEFAULTS, ...config, Client: FollowingClient })
  const connect = /** @type {(callback?: Function) => Promise<unknown>} */ (pool.connect.bind(pool))
  const refresh = async () => {
    if (pool.idleCount <= pool.waitingCount && pool.totalCount < pool.options.max) settings = await readSettings()
  }
  pool.connect = /** @type {any} */ ((/** @type {((error: Error) => void) | undefined} */ callback) => refresh().then(() => connect(callback), callback))
  return pool
}

module.exports = { createPool }
