'use strict'
// The guard's transaction on a pg connection, which pg, Knex and Drizzle share.
/** @import { Connection, Source } from '../connection' */
/** @import { Decide, Session } from '../transaction' */

const { withConnection } = require('../connection')
const contract = require('../contract.json')
const { TransactionEndedError } = require('../transaction')

const BEGIN = `BEGIN; ${contract.statements.seal}`

/** @implements {Session} */
class PgSession {
  seesWarnings = true
  #connection
  #writable = true
  /** @type {Promise<unknown>} */
  #queue = Promise.resolve()
  /** After the application's own ROLLBACK, each further write would commit by itself. */
  #onReady = (/** @type {{ status: string }} */ { status }) => { this.#writable &&= status !== 'I' }

  /** @param {Connection} connection */
  constructor (connection) {
    this.#connection = connection
    this.client = connection.client
    this.client.connection?.on('readyForQuery', this.#onReady)
  }

  /** @param {Source} source @param {number} timeout */
  static begin (source, timeout) {
    return withConnection(source, timeout, async (connection, deadline) => {
      await connection.run(BEGIN, [], deadline).catch((error) => {
        connection.release(true)
        throw error
      })
      return new PgSession(connection)
    })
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
    // pg reports an error before the transaction's status arrives. An empty query waits for that.
    this.#queue = result.catch(() => this.#writable ? this.client.query('').catch(() => {}) : undefined)
    return result
  }

  /** @param {string} text */
  execute (text) {
    return this.enqueue(() => this.client.query(text))
  }

  /** @param {string | null} savepoint */
  rollBackTo (savepoint) {
    return this.execute(savepoint ? `ROLLBACK TO ${savepoint}; RELEASE ${savepoint}` : `ROLLBACK; ${BEGIN}`)
  }

  /** @param {Decide | null} decide */
  async end (decide) {
    const connection = this.#connection
    let broken = true
    this.#writable = false
    this.client.connection?.off('readyForQuery', this.#onReady)
    try {
      if (decide) await connection.run(contract.statements.unseal)
      const commit = await decide?.(async (statement, values) => (await connection.run(statement, values)).rows[0]) ?? false
      await connection.run(commit ? 'COMMIT' : 'ROLLBACK')
      broken = false
      return commit
    } finally {
      connection.release(broken)
    }
  }
}

module.exports = { PgSession }
