'use strict'
// The guard's transaction on a pg connection, for all data layers. It begins in the same round trip as the claim. If the handler
// does not use it right away, it is rolled back, and begins again with the handler's first statement.
/** @import { PoolClient } from 'pg' */
/** @import { Statement, Step } from '../batch' */
/** @import { Connection, Source } from '../connection' */
/** @import { Session } from '../transaction' */

const { AsyncResource } = require('node:async_hooks')
const { nameStatement } = require('../batch')
const { ABORTED, FINISH_TIMEOUT, isTransient, withConnection } = require('../connection')
const contract = require('../contract.json')
const { TransactionEndedError } = require('../transaction')
const { mayEndTransaction, needsSeal } = require('./seal')

const BEGIN = nameStatement('BEGIN')
const BEGIN_CALL = nameStatement('BEGIN ISOLATION LEVEL READ COMMITTED')
const COMMIT = nameStatement('COMMIT')
const ROLLBACK = nameStatement('ROLLBACK')
const SAVEPOINT = nameStatement('SAVEPOINT payonce_handler')
const RELEASE = nameStatement('RELEASE payonce_handler')
const UNDO = nameStatement('ROLLBACK TO payonce_handler')
const SEAL = nameStatement(contract.statements.seal)
const UNSEAL = nameStatement(contract.statements.unseal)
// Sent before COMMIT, so that an aborted transaction causes an error. COMMIT alone would silently roll it back.
const CHECK = nameStatement('SELECT WHERE false')
const FIND_SEAL = 'MOVE 0 IN payonce_transaction'
const LOWER_LEVEL = /^\s*set\s+transaction\b[^;]*\b(?:(repeatable)|(?:un)?committed)\b/i
// How long a running handler waits for a free connection, in milliseconds. It is long, because the handler may already have
// called a provider, so a delay is better than a failure.
const HANDLER_PATIENCE = 60000
const SHORTEST_TRY = 1000
// How long a transaction that was begun together with the claim may stay unused, in milliseconds. A handler that has sent no statement by
// then may be starting with a slow call to a provider. So the guard rolls the empty transaction back and frees the connection. The
// handler's first statement then begins a new transaction.
const EARLY_BEGIN = 5

const isUnderTest = () => process.env.NODE_ENV === 'test' || Boolean(process.env.NODE_TEST_CONTEXT)

/** @implements {Session} */
class PgSession {
  isDirect = true
  isNested = false
  /** @type {PoolClient | undefined} The pg client of the session's latest connection. */
  client
  /** @type {((kept: boolean) => void) | undefined} Called at the end, with whether the handler's rows were kept. */
  onEnd
  /** @type {((error: Error) => void) | undefined} Called when the connection is lost. */
  onError
  #source
  #beginning
  /** @type {Connection | undefined} */
  #connection
  /**
   * The request's async context. Connections are acquired inside this context, because the application's pool may read the request's
   * tenant from it.
   */
  #context = new AsyncResource('payonce')
  #claimDeadline = 0
  #patience
  /**
   * True if BEGIN must be sent before the handler runs. Normally the guard can delay BEGIN until it sees the handler's first statement. In
   * a test, the handler may use the connection directly, so the guard would never see that statement.
   */
  #eager = false
  #begun = false
  /** The transaction began with the claim, and the handler has not used it. */
  #early = false
  /**
   * @type {NodeJS.Timeout | undefined} Rolls back the transaction that began with the claim, if the handler does not use it in time.
   */
  #timer
  /** The handler has asked its pool for the connection. */
  #borrowed = false
  /** The handler has no connection, and has asked the pool for one. */
  #isCheckingOut = false
  #sealed = false
  #writable = true
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve()
  /** @type {Promise<unknown> | undefined} */
  #connecting
  /** @type {((error: Error) => void) | undefined} Set while the handler waits for #connecting. */
  #interrupt
  /** @type {Map<object, () => void>} The open cursors and streams, each with a function that logs a wait behind it. */
  #streams = new Map()

  /** @param {Source} source @param {number} patience @param {Statement} beginning */
  constructor (source, patience, beginning) {
    this.#source = source
    this.#patience = patience
    this.#beginning = beginning
  }

  /** @param {Source} source @param {number} timeout */
  static async open (source, timeout, beginning = BEGIN) {
    const session = new PgSession(source, Math.max(timeout, FINISH_TIMEOUT), beginning)
    await session.#use(async (_, deadline) => { session.#claimDeadline = deadline }, timeout)
    return session
  }

  /**
   * Runs work on a connection before the session's transaction has begun, or after it has ended. After a transient error, it retries
   * on another connection. The session keeps the connection afterwards.
   * @template T
   * @param {(connection: Connection, deadline: number) => Promise<T>} work
   */
  #use (work, timeout = FINISH_TIMEOUT, patience = this.#patience) {
    const held = this.#connection
    this.#connection = undefined
    return this.#context.runInAsyncScope(() => withConnection(this.#source, timeout, async (connection, deadline) => {
      if (connection !== held) await this.#inspect(connection, deadline)
      const result = await work(connection, deadline).catch(async (error) => {
        if (!this.isNested) await this.#abort(connection)
        throw error
      })
      this.#connection = connection
      return result
    }, patience, held))
  }

  /**
   * Like #use, for the handler's first statement. It also spends the session's patience on refused and dead
   * connections, because the handler may already have charged.
   * @param {(connection: Connection, deadline: number) => Promise<unknown>} work
   */
  async #checkOut (work) {
    const deadline = performance.now() + this.#patience
    for (;;) {
      try {
        this.#isCheckingOut = !this.#connection
        return await this.#use((connection, until) => {
          this.#isCheckingOut = false
          return work(connection, until)
        }, FINISH_TIMEOUT, deadline - performance.now())
      } catch (error) {
        const isOver = !this.#writable || this.#source.isClosed() || performance.now() + SHORTEST_TRY > deadline
        if (isOver || !isTransient(error)) throw error
      }
    }
  }

  /** @param {Connection} connection @param {number} deadline */
  async #inspect (connection, deadline) {
    const found = await connection.hasTransaction(deadline)
    this.isNested = found && isUnderTest()
    this.#eager = this.isNested || Boolean(this.#source.isShared?.(connection.client))
    this.client = connection.client
    connection.onError = (error) => this.onError?.(error)
    if (!found || this.isNested) return
    // The connection came from the pool with an open transaction. Roll it back, so that its unfinished work does not commit with
    // this request.
    console.error('payonce: rolling back a transaction that was left open in the pool; if a test opened it, set NODE_ENV=test')
    await connection.run([ROLLBACK], deadline)
  }

  /** @param {Step} call */
  #wrap (call) {
    return this.isNested ? [call] : [BEGIN_CALL, call, COMMIT]
  }

  /**
   * @param {Step} call @param {number} [timeout]
   * @param {import('../connection').OnSend} [onSend] Passed only when the call is a claim.
   */
  async call (call, timeout, onSend) {
    const left = this.#claimDeadline - performance.now()
    const row = await this.#use((connection, deadline) => {
      const reply = connection.run([...this.#wrap(call), ...onSend && !this.#eager ? [this.#beginning] : []], deadline)
      onSend?.(reply)
      return reply
    }, timeout ?? left, timeout ? this.#patience : left)
    if (onSend && !this.#eager) {
      this.#begun = this.#early = true
      if (row.outcome !== 'claimed') this.#undoEarlyBegin() // not awaited, so that a replay is not delayed
    } else if (!this.#eager || !this.#writable) {
      this.#release()
    }
    return row
  }

  async start () {
    this.#patience = Math.max(HANDLER_PATIENCE, this.#patience)
    if (this.#eager) await this.#begin(true)
    else if (!this.#early) this.#release()
    // On a busy event loop, the timer can fire just before the handler sends its first statement. setImmediate gives the handler one
    // more turn of the loop.
    else this.#timer = setTimeout(setImmediate, EARLY_BEGIN, () => this.#early && this.#enqueue(() => this.#await(this.#undoEarlyBegin())).catch(() => {}))
  }

  /** Cancels the timer that would roll back an unused transaction. Returns true if the transaction was still unused. */
  #takeEarlyBegin () {
    const early = this.#early
    clearTimeout(this.#timer)
    this.#early = false
    return early
  }

  async #undoEarlyBegin () {
    if (!this.#takeEarlyBegin()) return
    const connection = /** @type {Connection} */ (this.#connection)
    this.#begun = false
    this.#connection = undefined
    await this.#abort(connection)
    if (this.#borrowed) this.#connection = connection
    else connection.release()
  }

  /** @param {boolean} seal */
  async #begin (seal) {
    await this.#checkOut((connection, deadline) => connection.run([this.isNested ? SAVEPOINT : this.#beginning, ...seal ? [SEAL] : []], deadline))
    this.#begun = true
    this.#sealed = seal
  }

  /** Called when the handler asks its pool for a connection. Makes sure that the session has one. */
  async connect () {
    this.#borrowed = true
    if (!this.#connection) await this.#enqueue(async () => this.#connection ?? this.#await(this.#checkOut(async () => {})))
  }

  /**
   * Waits for a connection. If connecting fails, the statement that needed it has not run. The handler's later statements are then
   * rejected, so that its work cannot commit with that statement missing.
   * @param {Promise<unknown>} connecting
   */
  #await (connecting) {
    const connected = this.#connecting = connecting.catch((error) => {
      this.#writable = false
      throw error
    })
    return new Promise((resolve, reject) => {
      this.#interrupt = reject
      connected.finally(() => { this.#interrupt = undefined }).then(resolve, reject)
    })
  }

  stopWaiting () {
    if (!this.#interrupt || !this.#isCheckingOut || !this.#source.isFull()) return false
    this.#interrupt(new TransactionEndedError())
    return true
  }

  checkWritable () {
    if (!this.#writable) throw new TransactionEndedError()
  }

  /**
   * Sends statements one at a time, so that none is sent after the transaction has ended.
   * @template T
   * @param {() => Promise<T>} send
   */
  #enqueue (send) {
    const result = this.#queue.then(() => {
      this.checkWritable()
      return send()
    })
    this.#queue = result.catch(() => {})
    return result
  }

  /**
   * Runs a statement of the handler.
   * @template T
   * @param {string | undefined} text @param {(client: PoolClient) => Promise<T>} send
   */
  send (text, send) {
    const timer = this.#watchWait()
    const result = this.#enqueue(async () => {
      if (this.#takeEarlyBegin() && this.#connection?.broken) this.#begun = false
      if (!this.#begun) await this.#await(this.#begin(needsSeal(text)))
      if (!this.#sealed && (needsSeal(text) || (LOWER_LEVEL.test(String(text)) && await this.#lowersLevel(String(text))))) {
        await this.#getConnection().run([SEAL])
        this.#sealed = true
      }
      const { client } = this.#getConnection()
      if (!mayEndTransaction(text)) return send(client)
      // This statement might be a COMMIT or ROLLBACK. FIND_SEAL checks afterwards that the guard's transaction is still open. If it has
      // ended, reject the handler's later statements, because each would commit by itself.
      return send(client).finally(() => this.#writable && client.query(FIND_SEAL).catch((error) => { this.#writable &&= error.code === ABORTED }))
    })
    return timer ? result.finally(() => clearTimeout(timer)) : result
  }

  /**
   * Notes a cursor or stream that has been sent. Later statements wait until the handler has read or closed it.
   * @param {Partial<import('node:events').EventEmitter>} stream @param {() => void} warn
   */
  noteStream (stream, warn) {
    this.#watchWait() // it may itself wait behind an earlier one
    if (!stream.once) return
    this.#streams.set(stream, warn)
    for (const event of ['end', 'close']) stream.once(event, () => this.#streams.delete(stream))
  }

  /** If a stream is open, returns a timer that logs a long wait behind it. The wait may still end well. */
  #watchWait () {
    const [stream] = this.#streams.keys()
    return stream && setTimeout(() => this.#streams.get(stream)?.(), FINISH_TIMEOUT).unref()
  }

  #getConnection () {
    this.checkWritable()
    return /** @type {Connection} */ (this.#connection)
  }

  /**
   * Whether the statement would lower the isolation level, which would affect the rest of the request. If so, send() seals the transaction
   * (see seal.js) before it sends the statement. Sealing takes the snapshot, so PostgreSQL then refuses the change.
   * @param {string} text
   */
  async #lowersLevel (text) {
    const { transaction_isolation: level } = await this.#getConnection().run([{ ...nameStatement('SHOW transaction_isolation'), values: [] }])
    return level === 'serializable' || (level === 'repeatable read' && !LOWER_LEVEL.exec(text)?.[1])
  }

  /** @param {Step} call */
  query (call) {
    return this.send(call.text, () => this.#getConnection().run([call]))
  }

  /** @param {string} text */
  execute (text) {
    return this.send(text, (client) => client.query(text))
  }

  /**
   * Rolls back to a savepoint. If savepoint is null, it rolls back the whole transaction, and the next statement begins a new one. A
   * handler that retries after a serialization failure thus gets a new snapshot.
   * @param {string | null} savepoint
   */
  rollBackTo (savepoint) {
    return savepoint ? this.execute(`ROLLBACK TO ${savepoint}; RELEASE ${savepoint}`) : this.#enqueue(() => this.#await(this.#restart()))
  }

  async #restart () {
    if (!this.#begun || this.#early) return
    await this.#getConnection().run(this.#undoing)
    this.#begun = this.#sealed = false
    if (this.#eager) await this.#begin(true)
  }

  /**
   * Called when the application tries to end the guard's transaction with its own COMMIT or ROLLBACK. Rolls back the application's
   * writes, and rejects its later statements.
   */
  forfeit () {
    return this.#enqueue(async () => {
      this.#writable = false
      if (this.#begun) await this.#connection?.run([this.isNested ? UNDO : ROLLBACK])
      this.#begun &&= this.isNested
    })
  }

  get #undoing () {
    return this.isNested ? [UNDO, RELEASE] : [ROLLBACK]
  }

  /** @param {boolean} keep @param {Step} [call] */
  async end (keep, call) {
    const intact = this.#writable
    this.#writable = false
    await this.#connecting?.catch(() => {})
    const connection = this.#connection
    const isUnused = this.#takeEarlyBegin()
    let kept = false
    try {
      if (keep && !intact) throw new Error('payonce_transaction was rolled back or never began, so it cannot commit')
      const steps = keep && this.#begun && !isUnused
        ? [...this.#sealed ? [UNSEAL] : [], call ?? CHECK, this.isNested ? RELEASE : COMMIT]
        : [...this.#begun ? this.#undoing : [], ...call ? this.#wrap(call) : []]
      const row = steps.length > 0 ? await connection?.run(steps) : undefined
      kept = keep
      return row ?? null
    } catch (error) {
      if (connection && (this.#begun || !this.isNested)) await this.#abort(connection)
      throw error
    } finally {
      this.#begun = false
      this.#release()
      this.onEnd?.(kept)
    }
  }

  /**
   * Rolls back. If that fails, the connection is marked as broken, and closing it rolls back too.
   * @param {Connection} connection
   */
  async #abort (connection) {
    if (!connection.broken) await connection.run(this.#undoing).catch(() => { connection.broken = true })
  }

  #release () {
    this.#connection?.release()
    this.#connection = undefined
  }
}

module.exports = { PgSession, isUnderTest }
