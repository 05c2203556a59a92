'use strict'
// The object that a handler or its data layer gets in place of a pg client. Its statements run in the guard's transaction, and a
// BEGIN starts a transaction nested in that one. It can never reach another request's transaction.
/** @import { PoolClient } from 'pg' */
/** @import { Nested, Transaction } from '../transaction' */
/** @import { PgSession } from './session' */

const { AsyncResource } = require('node:async_hooks')
const { failStream, readStreamText } = require('../private')

const BEGIN = /^\s*(?:begin(?:\s+(?:work|transaction))?|start\s+transaction)\b([\w\s,]*);?\s*$/i
const END = /^\s*(?:(commit|end)|rollback|abort)(?:\s+(?:work|transaction))?\s*;?\s*$/i
// Knex, Drizzle and TypeORM give these names to the savepoints of their nested transactions.
const ORM_SAVEPOINT = /^(?:(release )|(rollback to ))?savepoint (?:trx|sp|typeorm_)\d+;?$/i
const BEHIND_STREAM = 'a statement has waited 10 seconds behind an open cursor or stream, because the handler has ' +
  'one connection; read the stream to its end before the next query'

/** @type {(command: string) => () => object} */
const describeCommand = (command) => () => ({ command, rowCount: null, rows: [], fields: [] })

/**
 * Runs a statement in a savepoint, so that its failure does not abort the transaction.
 * @type {<T>(send: (client: PoolClient) => Promise<T>) => (client: PoolClient) => Promise<T>}
 */
const isolateFailure = (send) => async (client) => {
  await client.query('SAVEPOINT payonce_late')
  const result = await send(client).catch(async (error) => {
    await client.query('ROLLBACK TO payonce_late; RELEASE payonce_late')
    throw error
  })
  await client.query('RELEASE payonce_late')
  return result
}

class JoinedClient {
  #transaction
  #session
  #forOrm
  #isPooled
  /** @type {Nested[]} */
  #stack = []
  #hasBegun = false

  /**
   * @param {Transaction} transaction
   * @param {boolean} forOrm True if an ORM's claim.tx sends its SQL through this client.
   * @param {boolean} isPooled True if the application took this client from its pool.
   */
  constructor (transaction, forOrm, isPooled = false) {
    this.#transaction = transaction
    this.#session = /** @type {PgSession} */ (transaction.session)
    this.#forOrm = forOrm
    this.#isPooled = isPooled
  }

  /** @param {any} config @param {any[]} rest */
  query (config, ...rest) {
    if (typeof config?.submit === 'function') return this.#stream(config, rest)
    const callback = typeof rest.at(-1) === 'function' ? rest.pop() : config?.callback
    const text = typeof config === 'string' ? config : config?.text
    this.#transaction.noteStatement(text ?? '')
    /** @type {(client: PoolClient) => Promise<any>} The copy names the text, because a class's getter may supply it. */
    const send = (client) => client.query(config?.callback ? { ...config, text, callback: undefined } : config, rest[0])
    // Background work that fails in every pass must not keep the order from being recorded.
    const isBackground = this.#transaction.isPastSettle && this.#isPooled && this.#stack.length === 0
    const result = this.#control(text ?? '') ?? this.#submit(text, isBackground ? isolateFailure(send) : send)
    if (!callback) return result
    // Call the callback outside the promise chain, so that an exception in it is an uncaught exception, as it is with pg.
    result.then((value) => process.nextTick(callback, null, value), (error) => process.nextTick(callback, error))
  }

  /** @template T @param {string | undefined} text @param {(client: PoolClient) => Promise<T>} send */
  #submit (text, send) {
    this.#session.checkWritable()
    return this.#transaction.submit(this.#stack.at(-1) ?? null, () => this.#session.send(text, send))
  }

  /**
   * Sends a cursor or a stream, which reports its results and errors itself.
   * @param {any} submittable @param {any[]} rest
   */
  #stream (submittable, rest) {
    const args = rest.map((argument) => typeof argument === 'function' ? AsyncResource.bind(argument) : argument)
    this.#submit(readStreamText(submittable), async (client) => { Reflect.apply(client.query, client, [submittable, ...args]) })
      .catch((error) => failStream(submittable, error))
    this.#session.noteStream(submittable, () => this.#transaction.warn(BEHIND_STREAM))
    return submittable
  }

  /**
   * Intercepts BEGIN, COMMIT, ROLLBACK and an ORM's savepoints, and maps them to nested transactions. Returns undefined for any other
   * statement. If a COMMIT is not recognized here, it reaches PostgreSQL and fails there (see seal.js).
   * @param {string} text
   * @returns {Promise<object> | undefined}
   */
  #control (text) {
    const savepoint = this.#forOrm && ORM_SAVEPOINT.exec(text)
    if (savepoint) return savepoint[1] || savepoint[2] ? this.#end(Boolean(savepoint[1])) : this.#begin('')
    const begin = BEGIN.exec(text)
    if (begin) return this.#forOrm || this.#stack.length ? Promise.resolve().then(describeCommand('BEGIN')) : this.#begin(begin[1].trim())
    const end = END.exec(text)
    if (!end) return undefined
    if (!this.#forOrm) return this.#hasBegun ? this.#end(Boolean(end[1])) : this.#forfeit(Boolean(end[1]))
    // claim.tx.commit() does nothing, because the guard commits later. claim.tx.rollback() undoes all writes, so the request can
    // no longer succeed.
    return end[1] ? Promise.resolve().then(describeCommand('COMMIT')) : this.#forfeit(false)
  }

  /** @param {boolean} commit */
  async #forfeit (commit) {
    await this.#transaction.submit(null, () => this.#session.forfeit())
    if (commit) throw new Error('only payonce may commit this transaction')
    return describeCommand('ROLLBACK')()
  }

  /** @param {string} modes */
  async #begin (modes) {
    const [nested, begun] = this.#transaction.beginNested(this.#stack.at(-1) ?? null, modes)
    this.#hasBegun = true
    this.#stack.push(nested)
    await begun.catch((error) => {
      this.#stack = this.#stack.filter((other) => other !== nested)
      throw error
    })
    return describeCommand('BEGIN')()
  }

  /** @param {boolean} commit */
  async #end (commit) {
    const nested = this.#stack.pop()
    if (nested) await (commit ? this.#transaction.commitNested(nested) : this.#transaction.rollBackNested(nested))
    return describeCommand(commit ? 'COMMIT' : 'ROLLBACK')()
  }

  /** Rolls back the transactions that are still open when the client is released without a commit. */
  abandon () {
    while (this.#stack.length) this.#end(false).catch(() => {}) // if this rollback fails, the guard will not commit
  }
}

/** @type {(transaction: Transaction, forOrm?: boolean) => Pick<PoolClient, 'query'>} */
function createClient (transaction, forOrm = false) {
  const client = new JoinedClient(transaction, forOrm)
  return { query: /** @type {any} */ (client.query.bind(client)) }
}

/**
 * Returns a client that takes the place of a connection from the application's pool.
 * @type {(transaction: Transaction, forOrm?: boolean) => PoolClient}
 */
function lendClient (transaction, forOrm = false) {
  const joined = new JoinedClient(transaction, forOrm, !forOrm)
  const session = /** @type {PgSession} */ (transaction.session)
  let borrowed = !forOrm
  if (borrowed) transaction.borrowed++
  const release = () => {
    if (borrowed) transaction.borrowed--
    borrowed = false
    joined.abandon()
  }
  const own = { query: joined.query.bind(joined), release, end: async () => release() }
  return /** @type {any} */ (new Proxy(own, {
    get (target, name) {
      if (name in target) return Reflect.get(target, name)
      const value = Reflect.get(session.client ?? {}, name)
      return typeof value === 'function' ? value.bind(session.client) : value
    }
  }))
}

/**
 * Returns a client for the handler, after waiting until the transaction has its connection.
 * @type {(transaction: Transaction) => Promise<PoolClient>}
 */
async function borrowClient (transaction) {
  const client = lendClient(transaction)
  const connecting = /** @type {PgSession} */ (transaction.session).connect()
  // If connecting fails, pretend that the handler used the transaction. The guard then treats the handler's work as rolled back, and
  // releases the key for a retry. That is safe, because a handler that cannot connect has written nothing. Without `used`, the guard would
  // assume that the handler wrote on another connection, and would leave the key in doubt.
  transaction.connecting = connecting.catch(() => { transaction.used = true })
  await connecting
  return client
}

module.exports = { borrowClient, createClient, lendClient }
