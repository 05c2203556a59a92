'use strict'
// The guard's transaction on a pg connection, which all data layers share.
/** @import { Statement, Step } from '../batch' */
/** @import { Connection, Source } from '../connection' */
/** @import { Row } from '../database' */
/** @import { Decide, Session } from '../transaction' */

const { nameStatement } = require('../batch')
const { FINISH_TIMEOUT, withConnection } = require('../connection')
const contract = require('../contract.json')
const { TransactionEndedError } = require('../transaction')

const BEGIN = nameStatement('BEGIN')
const COMMIT = nameStatement('COMMIT')
const ROLLBACK = nameStatement('ROLLBACK')
const CHAIN = nameStatement('ROLLBACK AND CHAIN')
const SAVEPOINT = nameStatement('SAVEPOINT payonce_handler')
const RELEASE = nameStatement('RELEASE payonce_handler')
const UNDO = nameStatement('ROLLBACK TO payonce_handler') // this also removes the seal, which follows the savepoint
const SEAL = nameStatement(contract.statements.seal)
const UNSEAL = nameStatement(contract.statements.unseal)

const isUnderTest = () => process.env.NODE_ENV === 'test' || Boolean(process.env.NODE_TEST_CONTEXT)

/** @implements {Session} */
class PgSession {
  seesWarnings = true
  /** @type {Row | undefined} The result of the call that was sent with BEGIN. */
  entry
  /** @type {((pinned: boolean) => Step) | undefined} Carries that call's locks across a full rollback. */
  pin
  /** @type {((kept: boolean) => void) | undefined} Learns whether the handler's rows were kept. */
  onEnd
  #connection
  #begin
  #writable = true
  #kept = false
  /** Whether the session is a savepoint in a test's transaction, which only the test may end. */
  #nested = false
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve()
  /** After the application's own ROLLBACK, each further write would commit by itself. */
  #onReady = (/** @type {{ status: string }} */ { status }) => { this.#writable &&= status !== 'I' }

  /** @param {Connection} connection @param {Statement} begin */
  constructor (connection, begin) {
    this.#connection = connection
    this.#begin = begin
    this.client = connection.client
  }

  /** @param {Source} source @param {number} timeout @param {Step} [entry] A call whose locks outlast a rollback of the handler's rows. */
  static begin (source, timeout, entry, begin = BEGIN) {
    const patience = Math.max(timeout, FINISH_TIMEOUT)
    return withConnection(source, entry ? timeout : patience, async (connection, deadline) => {
      const session = new PgSession(connection, begin)
      try {
        await session.#open(entry, deadline)
      } catch (error) {
        if (!session.#nested) await session.#abort()
        throw error
      }
      return session
    }, patience)
  }

  /** @param {Step | undefined} entry @param {number} deadline */
  async #open (entry, deadline) {
    const connection = this.#connection
    try {
      this.entry = await connection.run(entry ? [this.#begin, entry, SAVEPOINT, SEAL] : [this.#begin, SEAL], deadline)
    } finally {
      this.#nested = connection.hasBegunTwice && isUnderTest()
    }
    if (connection.hasBegunTwice && !this.#nested) {
      // Outside a test, nobody would commit that transaction, and its unfinished work must not commit with this request.
      console.error('payonce: rolling back a transaction that was left open in the pool; if a test opened it, set NODE_ENV=test')
      throw new Error('the connection was already in a transaction')
    }
    if (this.#nested && !entry) await connection.run([UNSEAL, SAVEPOINT, SEAL], deadline)
    this.client.connection?.on('readyForQuery', this.#onReady)
  }

  checkWritable () {
    if (!this.#writable) throw new TransactionEndedError()
  }

  /**
   * Sends statements one at a time, so that none is sent after the transaction has ended.
   * @template T
   * @param {() => Promise<T>} send
   */
  enqueue (send) {
    const result = this.#queue.then(() => {
      this.checkWritable()
      return send()
    })
    this.#queue = result.catch(async (error) => {
      if (this.entry && error.routine === 'ExportSnapshot') console.error('payonce: a handler that exports a snapshot needs the option durableClaim')
      // pg reports an error before the transaction's status arrives. An empty query waits for that.
      if (this.#writable) await this.client.query('').catch(() => {})
    })
    return result
  }

  /** @param {string} text */
  execute (text) {
    return this.enqueue(() => this.client.query(text))
  }

  /** @param {string | null} savepoint */
  rollBackTo (savepoint) {
    return savepoint ? this.execute(`ROLLBACK TO ${savepoint}; RELEASE ${savepoint}`) : this.enqueue(() => this.#restart())
  }

  /** Begins a new transaction, because a handler that retries after a serialization failure needs a new snapshot. */
  async #restart () {
    const { pin } = this
    const steps = pin ? [UNDO, pin(true), CHAIN, pin(false), SAVEPOINT] : [ROLLBACK, this.#begin]
    try {
      await this.#connection.run([...this.#nested ? [UNDO] : steps, SEAL])
    } catch (error) {
      this.#connection.broken = true // it may still hold the pinned locks
      this.#writable = false
      throw error
    }
  }

  /** Stands in for the application's own end of the transaction: its rows are undone and nothing can follow, but the key stays locked. */
  forfeit () {
    return this.enqueue(() => {
      this.#writable = false
      return this.#connection.run([this.entry || this.#nested ? UNDO : ROLLBACK])
    })
  }

  get #commit () {
    return this.#nested ? RELEASE : COMMIT
  }

  /** @param {Decide | null} decide */
  end (decide) {
    return this.#close(async () => {
      let unseal = [UNSEAL]
      const commit = await decide?.((call) => {
        const steps = [...unseal, call]
        unseal = []
        return this.#connection.run(steps)
      }) ?? false
      await (commit ? this.#connection.run([...unseal, this.#commit]) : this.#abort())
      return (this.#kept = commit)
    })
  }

  /**
   * Commits a last call in one round trip, and frees the connection.
   * @param {Step} call @param {boolean} keep Whether the handler's rows commit too.
   * @returns {Promise<Row>}
   */
  endWith (call, keep) {
    return this.#close(async () => {
      const row = await this.#connection.run([keep ? UNSEAL : UNDO, call, this.#commit])
      this.#kept = keep
      return row
    })
  }

  /** @template T @param {() => Promise<T>} send */
  async #close (send) {
    this.#writable = false
    this.client.connection?.off('readyForQuery', this.#onReady)
    try {
      return await send()
    } catch (error) {
      await this.#abort()
      throw error
    } finally {
      this.#connection.release()
      this.onEnd?.(this.#kept)
    }
  }

  /** A connection that cannot roll back is closed, which has the same effect. */
  async #abort () {
    const connection = this.#connection
    if (!connection.broken) await connection.run(this.#nested ? [UNDO, RELEASE] : [ROLLBACK]).catch(() => { connection.broken = true })
  }
}

module.exports = { PgSession, isUnderTest }
