'use strict'
// Wraps a pg connection borrowed from a pool, and adds deadlines, retries, prepared statements and standby confirmation.
/** @import { Pool, PoolClient } from 'pg' */
/** @import { Prepared, Step } from './batch' */
/** @typedef {(reply: Promise<unknown>) => void} OnSend Called for each try of a statement. */
/**
 * A pool of pg connections.
 * @typedef {object} Source
 * @property {() => Promise<PoolClient>} acquire
 * @property {(client: PoolClient, broken: boolean) => void} release
 * @property {() => boolean} isFull
 * @property {() => boolean} isClosed
 * @property {() => boolean} [hasIdle] Whether an open connection is free.
 * @property {(error: unknown) => void} [noteError] Called when one of the guard's statements has failed.
 * @property {(client: PoolClient) => boolean} [isShared] Whether the handler can use this client without the guard seeing it, as in a test.
 */

const { setTimeout: sleep } = require('node:timers/promises')
const { sendBatch } = require('./batch')
const contract = require('./contract.json')
const { readProcessId, watchStatus } = require('./private')

const CLAIM_TIMEOUT = 2000
const FINISH_TIMEOUT = 10000
const TRANSIENT = new RegExp(contract.transient_sqlstates)
const UNKNOWN_STATEMENT = '26000' // raised for a prepared statement after the application has run DISCARD ALL
const ABORTED = '25P02'
const DENIED = '42501'
const READ_ONLY = '25006'
const FIND_BACKEND = { name: '', text: 'SELECT pg_catalog.pg_backend_pid() AS pid', values: [] }
// Detects an open transaction: now() equals statement_timestamp() only in the first command of a transaction.
const FIND_TRANSACTION = 'SELECT pg_catalog.now() <> pg_catalog.statement_timestamp() AS found'

/** The wait for a synchronous standby was cancelled, so a failover may lose the commit. */
class UnconfirmedError extends Error {}

class PoolFullError extends Error {
  message = 'every connection of the pool is in use'
}

/** @type {(error: any) => boolean} */
const isTransient = (error) => error.severity ? TRANSIENT.test(error.code) || error.code === UNKNOWN_STATEMENT : !(error instanceof TypeError)

/**
 * Whether the error is a timeout while waiting for the lock on the key's row. A timeout on a table lock has the same SQLSTATE, but
 * only a row lock has a tuple ID such as (0,1) in the error's context.
 * @type {(error: any) => boolean}
 */
const isKeyLocked = (error) => error.code === '55P03' && /\(\d+, ?\d+\)/.test(error.where)

/** @type {<T>(work: Promise<T>, deadline: number, describe?: () => Error) => Promise<T>} */
const withDeadline = (work, deadline, describe = describeTimeout) => new Promise((resolve, reject) => {
  const timer = setTimeout(() => reject(describe()), Math.max(1, Math.ceil(deadline - performance.now())))
  work.then((value) => { clearTimeout(timer); resolve(value) }, (error) => { clearTimeout(timer); reject(error) })
})

const describeTimeout = () => new Error('the database did not respond in time')

/**
 * The state of each client. `prepared` is unset behind a pooler.
 * @type {WeakMap<PoolClient, { prepared?: Prepared, readStatus: () => string | undefined }>}
 */
const clients = new WeakMap()

class Connection {
  /** True if the connection's state is unknown, so that its pool must close it. */
  broken = false
  /** @type {((error: Error) => void) | undefined} */
  onError
  #source
  #unconfirmed = false
  #released = false
  /** @param {Error} error */
  #onError = (error) => {
    this.broken = true
    this.onError?.(error)
  }
  /** @param {{ routine?: string }} notice */
  #onNotice = (notice) => { this.#unconfirmed ||= contract.standby_warnings.includes(notice.routine ?? '') }

  /** @param {Source} source @param {PoolClient} client */
  constructor (source, client) {
    this.#source = source
    this.client = client.on('notice', this.#onNotice).on('error', this.#onError)
  }

  /**
   * Detects a connection pooler, which gives the driver a fake process ID that differs from pg_backend_pid(). A pooler may run each
   * statement in a different session, so the guard uses no named prepared statements behind one.
   * @param {number} deadline
   */
  async detectPooler (deadline) {
    const { pid } = await this.run([FIND_BACKEND], deadline)
    const prepared = Number(pid) === readProcessId(this.client) ? new Map() : undefined
    clients.set(this.client, { prepared, readStatus: watchStatus(this.client) })
  }

  /**
   * Whether the connection is in a transaction. The driver's status is trusted only if it says "idle". Otherwise PostgreSQL is asked,
   * because the status can be out of date after an error.
   * @param {number} deadline
   */
  async hasTransaction (deadline) {
    if (clients.get(this.client)?.readStatus() === 'I') return false
    return this.#watch(this.client.query(FIND_TRANSACTION), deadline).then(({ rows }) => rows[0].found === true, (error) => {
      if (error.code !== ABORTED) throw error
      return true
    })
  }

  /**
   * Sends the steps in one round trip, and returns their row.
   * @param {Step[]} steps
   */
  run (steps, deadline = performance.now() + FINISH_TIMEOUT) {
    return this.#watch(sendBatch(this.client, steps, clients.get(this.client)?.prepared), deadline)
  }

  /** @template T @param {Promise<T>} sent @param {number} deadline */
  async #watch (sent, deadline) {
    let result
    this.#unconfirmed = false
    try {
      result = await withDeadline(sent, deadline)
    } catch (/** @type {any} */ error) {
      this.broken ||= error.severity !== 'ERROR' || error.code === UNKNOWN_STATEMENT
      this.#source.noteError?.(error)
      throw error
    }
    if (this.#unconfirmed) throw new UnconfirmedError('the wait for a synchronous standby was cancelled')
    return result
  }

  release () {
    if (this.#released) return
    this.#released = true
    this.#source.release(this.client, this.broken)
    this.client.off('notice', this.#onNotice).off('error', this.#onError)
  }
}

/**
 * Calls `use` with a connection, and retries after transient errors. If `use` succeeds, it is responsible for releasing the
 * connection.
 * @template T
 * @param {Source} source @param {number} timeout
 * @param {(connection: Connection, deadline: number) => Promise<T>} use
 * @param {number} patience How long to wait for a free connection of the pool. It may exceed timeout.
 * @param {Connection} [held] The connection to try first.
 */
async function withConnection (source, timeout, use, patience = timeout, held = undefined) {
  let deadline = performance.now() + patience
  const startTimeout = () => { deadline = Math.min(deadline, performance.now() + timeout) }
  for (let pause = 2; ; pause = Math.min(pause * 2, 250), held = undefined) {
    const connecting = held ? Promise.resolve(held) : source.acquire().then((client) => new Connection(source, client))
    let connection
    try {
      connection = held ?? await withDeadline(connecting, deadline, () => source.isFull() ? new PoolFullError() : describeTimeout())
      startTimeout()
      if (!clients.has(connection.client)) await connection.detectPooler(deadline)
      return await use(connection, deadline)
    } catch (error) {
      connecting.then((late) => late.release(), () => {})
      if (!isTransient(error) || isKeyLocked(error) || error instanceof UnconfirmedError || source.isClosed()) throw error
      if (!source.isFull()) startTimeout()
      // The pool's own timeout may fire just before our deadline. If the pool is full, that is a PoolFullError too.
      if (performance.now() + pause >= deadline) throw !connection && source.isFull() ? new PoolFullError() : error
      await sleep(pause)
    }
  }
}

/**
 * Runs and commits one statement.
 * @type {(source: Source, call: Step, timeout: number, onSend?: OnSend) => Promise<any>}
 */
const commitCall = (source, call, timeout, onSend) => withConnection(source, timeout, async (connection, deadline) => {
  const reply = connection.run([call], deadline)
  onSend?.(reply)
  const row = await reply
  connection.release()
  return row
})

/**
 * Like commitCall, for a statement that may wait long. It first tests the connection, so that a dead one does not use up the timeout.
 * Shorter tries would not do, because each would leave a backend waiting on the server.
 * @type {(source: Source, call: Step, timeout: number, testTimeout: number) => Promise<void>}
 */
const commitSlowCall = (source, call, timeout, testTimeout) => withConnection(source, timeout, async (connection, deadline) => {
  await connection.run([FIND_BACKEND], Math.min(deadline, performance.now() + testTimeout)).catch(async (error) => {
    // The idle connections are probably dead too, so test them all at once. Just closing one would make pg wait for the server.
    while (source.hasIdle?.()) {
      const idle = new Connection(source, await source.acquire())
      idle.run([FIND_BACKEND]).catch(() => {}).then(() => idle.release())
    }
    throw error
  })
  await connection.run([call], deadline)
  connection.release()
})

/** @type {(pool: Pool) => boolean} */
const isPoolFull = (pool) => pool.totalCount - pool.idleCount >= pool.options?.max

/** @type {(pool?: Pool) => boolean} */
const hasIdleClient = (pool) => pool !== undefined && pool.idleCount > pool.waitingCount

/** @type {(pool: Pool, acquire: Source['acquire']) => Source} */
const describePool = (pool, acquire) => ({
  acquire,
  release: (client, broken) => client.release(broken),
  isFull: () => isPoolFull(pool),
  hasIdle: () => hasIdleClient(pool),
  isClosed: () => pool.ending
})

module.exports = {
  ABORTED, CLAIM_TIMEOUT, DENIED, FINISH_TIMEOUT, READ_ONLY, Connection, PoolFullError, commitCall, commitSlowCall,
  describePool, hasIdleClient, isKeyLocked, isPoolFull, isTransient, withConnection, withDeadline
}
