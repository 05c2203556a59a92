'use strict'
// The guard's own connections: deadlines, retries and standby confirmation.
/** @import { Pool, PoolClient } from 'pg' */
/** @import { Client } from './types' */
/** @typedef {keyof typeof contract.statements} Statement */
/**
 * @typedef {{ outcome: string, status: number, headers: string, body: Buffer,
 *   fence: string, recovered: boolean, downstream_key: string, check_first: boolean }} Row
 */

const { setTimeout: sleep } = require('node:timers/promises')
const contract = require('./contract.json')
const { renameSchema } = require('./sql')

const CLAIM_TIMEOUT = 2000
const FINISH_TIMEOUT = 10000
const TRANSIENT = new RegExp(contract.transient_sqlstates)

/** The wait for a synchronous standby was cancelled, so a failover may lose the commit. */
class UnconfirmedError extends Error {}

/** @type {(error: any) => boolean} */
const isTransient = (error) => error.severity ? TRANSIENT.test(error.code) : !(error instanceof TypeError)

/**
 * Tells a lock timeout on a row, whose context has a tuple ID, from one on the table.
 * @type {(error: any) => boolean}
 */
const isKeyLocked = (error) => error.code === '55P03' && /\(\d+, ?\d+\)/.test(error.where)

/** @type {<T>(work: Promise<T>, deadline: number) => Promise<T>} */
const withDeadline = (work, deadline) => new Promise((resolve, reject) => {
  const timer = setTimeout(() => reject(new Error('the database did not respond in time')), Math.max(1, deadline - performance.now()))
  work.then(resolve, reject).finally(() => clearTimeout(timer))
})

/** A connection checked out of a pool. */
class Connection {
  #client
  #unconfirmed = false
  #broken = false
  #released = false
  #writable = true
  /** After the application's own ROLLBACK, each further write would commit by itself. */
  #onReady = (/** @type {{ status: string }} */ { status }) => { this.#writable &&= status !== 'I' }
  #onError = () => { this.#broken = true }
  /** @param {{ routine?: string }} notice */
  #onNotice = (notice) => { this.#unconfirmed ||= contract.standby_warnings.includes(notice.routine ?? '') }

  /** @param {PoolClient} client */
  constructor (client) {
    this.#client = client.on('notice', this.#onNotice).on('error', this.#onError)
    /** What the application gets: it must not reach a connection that has moved on to another request. */
    this.tx = /** @type {Client} */ ({
      query: (/** @type {unknown[]} */ ...args) => {
        if (!this.#writable) throw new Error('this transaction has ended: write before you respond, and leave COMMIT and ROLLBACK to the guard')
        return Reflect.apply(client.query, client, args)
      }
    })
  }

  /** @param {string} text @param {unknown[]} values */
  async run (text, values = [], deadline = performance.now() + FINISH_TIMEOUT) {
    const result = await withDeadline(this.#client.query(text, values), deadline).catch((error) => {
      this.#broken ||= error.severity !== 'ERROR'
      throw error
    })
    if (this.#unconfirmed) throw new UnconfirmedError('the wait for a synchronous standby was cancelled')
    return result
  }

  /** @param {number} deadline */
  async begin (deadline) {
    await this.run(`BEGIN; ${contract.statements.seal}`, [], deadline)
    this.#client.connection?.on('readyForQuery', this.#onReady)
    return this
  }

  /** Takes the transaction back from the application. Fails if it has ended or had an error. */
  async unseal () {
    this.#writable = false
    await this.run(contract.statements.unseal)
  }

  /**
   * Commits if decide returns true, and otherwise rolls back. Releases the connection.
   * @param {() => Promise<boolean>} decide
   */
  async end (decide) {
    try {
      const commit = await decide().finally(() => { this.#writable = false })
      await this.run(commit ? 'COMMIT' : 'ROLLBACK')
      return commit
    } catch (error) {
      this.#broken = true
      throw error
    } finally {
      this.release()
    }
  }

  release () {
    if (this.#released) return
    this.#released = true
    this.#client.connection?.off('readyForQuery', this.#onReady)
    this.#client.release(this.#broken)
    this.#client.off('notice', this.#onNotice).off('error', this.#onError)
  }
}

class Database {
  /** @param {Pool} pool @param {string} [schema] */
  constructor (pool, schema) {
    if (typeof pool?.totalCount !== 'number') {
      throw new TypeError("the guard needs a pg.Pool: a claim in a request's own transaction would be lost in a crash")
    }
    this.pool = pool
    this.statements = Object.fromEntries(Object.entries(contract.statements).map(([name, text]) => [name, renameSchema(text, schema)]))
    // Without a listener, a database restart ends the process.
    if (!pool.listenerCount('error')) pool.on('error', (error) => console.warn('payonce: lost an idle connection:', error.message))
  }

  /**
   * Calls use with a connection, retrying transient errors. On success, use owns the connection.
   * @template T
   * @param {number} timeout
   * @param {(connection: Connection, deadline: number) => Promise<T>} use
   */
  async #retry (timeout, use) {
    const deadline = performance.now() + timeout
    for (let pause = 2; ; pause = Math.min(pause * 2, 250)) {
      const connecting = this.pool.connect().then((client) => new Connection(client))
      try {
        return await use(await withDeadline(connecting, deadline), deadline)
      } catch (error) {
        connecting.then((connection) => connection.release(), () => {})
        if (!isTransient(error) || isKeyLocked(error) || error instanceof UnconfirmedError) throw error
        if (this.pool.ending || performance.now() + pause >= deadline) throw error
        await sleep(pause)
      }
    }
  }

  /**
   * Runs and commits one statement.
   * @param {Statement} name @param {unknown[]} values @param {number} timeout
   * @returns {Promise<Row>}
   */
  call (name, values, timeout, onSend = () => {}) {
    return this.#retry(timeout, async (connection, deadline) => {
      onSend()
      const { rows } = await connection.run(this.statements[name], values, deadline)
      connection.release()
      return rows[0]
    })
  }

  /** @param {Statement} name @param {unknown[]} values @param {number} timeout */
  async tryCall (name, values, timeout) {
    await this.call(name, values, timeout).catch((error) => console.warn(`payonce: could not ${name} an idempotency key:`, error.message))
  }

  /** @param {number} timeout */
  begin (timeout) {
    return this.#retry(timeout, (connection, deadline) => connection.begin(deadline))
  }
}

module.exports = { CLAIM_TIMEOUT, FINISH_TIMEOUT, Connection, Database, isKeyLocked, isTransient }
