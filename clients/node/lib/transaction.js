'use strict'
// The transaction in which a handler's rows commit with its response. The files in layers/ connect it to each data layer.
/** @import { Caller } from './attempt' */
/** @import { Step } from './batch' */
/** @import { Source } from './connection' */
/** @import { Row } from './database' */
/**
 * One request's connection and transaction on the application's database.
 * @typedef {object} Session
 * @property {boolean} [isDirect] True if the guard sends its SQL directly on the connection, not through an ORM.
 * @property {boolean} [isNested] True if the session is a savepoint inside a test's transaction, which only the test may end.
 * @property {import('pg').PoolClient} [client] The latest connection of a direct session.
 * @property {Caller['call']} call
 * @property {() => Promise<void>} start Called after the key is claimed.
 * @property {(text: string) => Promise<unknown>} execute Runs a command after the handler's earlier statements.
 * @property {(call: Step) => Promise<Row>} query Runs one of the guard's calls inside the transaction.
 * @property {(savepoint: string | null) => Promise<unknown>} rollBackTo Without a savepoint, undoes everything.
 * @property {(keep: boolean, call?: Step) => Promise<Row | null>} end Commits or undoes the handler's rows, and frees the connection.
 *   It also runs `call`, which stores the response, and returns that call's row if the commit is confirmed.
 * @property {() => boolean} [stopWaiting] Fails a statement that waits for a full pool. Returns whether one did.
 * @property {(text: any) => Promise<unknown> | undefined} [seal] Called before raw SQL that the session does not send itself.
 */
/**
 * A transaction that the handler begins, nested in the guard's.
 * @typedef {object} Nested
 * @property {Nested | null} parent
 * @property {symbol[]} calls One symbol for each transaction callback that was running when it was begun (see markCall).
 * @property {string | null} savepoint
 * @property {boolean} mixed True if other code has run a statement while this transaction was open. A rollback undoes that too.
 * @property {boolean} isNew True until its BEGIN has returned. A transaction begun in that time runs in parallel with it, not inside it.
 * @property {Promise<unknown>} [turn] Set while this transaction waits for a "sibling", a parallel transaction, to end.
 * @property {(() => Nested)[]} siblings The functions that start the siblings which are waiting for it.
 * @property {NodeJS.Timeout} [timer] Stops the siblings from waiting forever.
 */
/**
 * The async context of a running handler. `calls` has one symbol for each enclosing transaction callback (see markCall).
 * @typedef {{ transaction: Transaction, nested: Nested | null, calls: symbol[] }} Context
 */
/**
 * The adapter for a data layer, such as pg or Prisma. join's `lifetime` is the longest that a transaction may last, in milliseconds.
 * @typedef {object} Layer
 * @property {Source} [source] Its pool, if the guard can reach it.
 * @property {import('./pool').ReadSettings} [readSettings] The connection settings of that pool.
 * @property {import('./drain').Drain[]} [drains] The clients that must stay open while a handler runs.
 * @property {(timeout: number) => Promise<Session>} open
 * @property {() => string | undefined} [findSchema] The schema that the ORM puts before its table names, overriding the search path.
 * @property {(session: Session, lifetime: number) => Promise<Transaction>} join Makes the session available to a handler.
 */

const { AsyncLocalStorage } = require('node:async_hooks')
const { setImmediate: nextTurn, setTimeout: sleep } = require('node:timers/promises')
const { FINISH_TIMEOUT, withDeadline } = require('./connection')

const ISOLATION = /^isolation\s+level\s+(?:serializable|\w+\s+\w+)(?:[\s,]+read\s+write)?$/i
const FIND_BLOCKED = 'SELECT FROM pg_catalog.pg_locks WHERE NOT granted AND pg_catalog.pg_backend_pid() = ANY (pg_catalog.pg_blocking_pids(pid))'
const SEARCH_PATH = /^\s*(?:set\s+(?:local\s+|session\s+)?(?:search_path|schema)\b|select\s+set_config\s*\(\s*'search_path')/i
const OVERLAP = 'transactions of a handler overlapped on its one connection, where their locks do not exclude each other; run them one after another'

/** @type {AsyncLocalStorage<Context | undefined>} */
const storage = new AsyncLocalStorage()
/** @type {WeakSet<object>} */
const marked = new WeakSet()

class TransactionEndedError extends Error {
  message = "the guard's transaction has ended: write before you respond, and do not send a COMMIT or ROLLBACK without a BEGIN of your own"
}

/**
 * Runs work outside the guard's transaction.
 * @type {<T>(work: () => T) => T}
 */
const outsideTransaction = (work) => storage.run(undefined, work)

/**
 * The public version of outsideTransaction. It also counts unfinished work, so that the guard can detect a handler that is
 * blocked by its own transaction.
 * @type {<T>(work: () => T) => T}
 */
function leaveTransaction (work) {
  const transaction = storage.getStore()?.transaction
  const result = outsideTransaction(work)
  if (!transaction || !(result instanceof Promise)) return result
  transaction.outside++
  return /** @type {any} */ (result.finally(() => { transaction.outside-- }))
}

/**
 * Runs a call such as knex.transaction(callback), and adds a unique symbol to the async context. A transaction that is begun inside
 * the callback inherits the symbol, and one that runs in parallel does not. That lets the guard tell the two apart.
 * @type {<T>(work: () => T) => T}
 */
function markCall (work) {
  const context = storage.getStore()
  return context ? storage.run({ ...context, calls: [...context.calls, Symbol('call')] }, work) : work()
}

/**
 * Wraps owner.transaction, so that every call with a callback goes through markCall.
 * @param {any} owner
 */
function markTransactions (owner) {
  if (marked.has(owner)) return
  marked.add(owner)
  const { transaction } = owner
  owner.transaction = function (/** @type {unknown[]} */ ...args) {
    return args.some((argument) => typeof argument === 'function') ? markCall(() => transaction.apply(this, args)) : transaction.apply(this, args)
  }
}

/** @type {(nested: Nested | null, ancestor: Nested) => boolean} */
const isWithin = (nested, ancestor) => nested !== null && (nested === ancestor || isWithin(nested.parent, ancestor))

class Transaction {
  /** @type {unknown} What the handler gets as claim.tx. */
  tx
  /** Whether the handler has sent a statement. */
  used = false
  /** Whether the handler has set the search path, as applications with a schema for each tenant do. */
  setsSearchPath = false
  /** How many clients the handler has taken from its pool and not yet released. Each may still be about to send a statement. */
  borrowed = 0
  /** Whether settle and its statements have finished, so that any further statement is background work. */
  isPastSettle = false
  /** @type {Promise<unknown> | undefined} Settles when the borrowed connections are ready. */
  connecting
  /** How many of the handler's outsideTransaction() calls have not finished. */
  outside = 0
  /** @type {(message: string) => void} */
  warn = () => {}
  ended = false
  /** Whether a statement came after the end, so that a commit would keep only part of the work. */
  hasRefused = false
  /** A rollback has undone every statement so far. */
  #undone = false
  #responded = false
  /** A reconciler's settle function has returned. */
  #returned = false
  #savepoints = 0
  /** @type {Nested[]} */
  #open = []
  /** @type {Set<{ nested: Nested | null }>} */
  #running = new Set()
  /** @type {Error | undefined} Why the transaction must not commit. */
  #spoiled
  #onIdle = () => {}
  /** @type {PromiseWithResolvers<boolean>} */
  #final = Promise.withResolvers()

  /** @param {Session} session @param {object | null} client The application's client, whose calls join this transaction. */
  constructor (session, client) {
    this.session = session
    this.client = client
  }

  /** @template T @param {() => T} handler @param {Nested | null} nested */
  enter (handler, nested = null) {
    return this.client ? storage.run({ transaction: this, nested, calls: nested?.calls ?? [] }, handler) : handler()
  }

  /**
   * Whether a call on the application's client should join this transaction. Calls join until the handler responds. After that, they join
   * only while a nested transaction is still open.
   */
  isJoinable () {
    return !this.ended && (!(this.#responded || this.#returned) || this.#open.length > 0)
  }

  /** @param {string} text The SQL of one of the handler's statements. */
  noteStatement (text) {
    this.setsSearchPath ||= SEARCH_PATH.test(text)
  }

  noteResponse () {
    this.#responded = true
  }

  /**
   * Like awaitHandler, for a reconciler's settle function that has returned. Its background work may have taken a
   * client from the pool, as TypeORM's save() does, and gets some time to finish with it.
   */
  async awaitSettle () {
    this.#returned = true
    await this.awaitHandler(this.borrowed > 0)
    if (this.ended) return
    const deadline = performance.now() + FINISH_TIMEOUT
    while (this.borrowed && performance.now() < deadline) await sleep(5)
    await this.awaitHandler()
  }

  /** @param {boolean} final The handler will not run again for this key. */
  settle (final) {
    this.#final.resolve(final)
  }

  /**
   * Holds back a database call that the handler makes after responding, until it is known whether the response was stored. If it was, the
   * call runs outside the transaction. If not, this throws, because a retry may run the handler again and repeat the call.
   */
  async admitLateCall () {
    if (!await this.#final.promise) throw this.#refuse()
  }

  /** Returns the error for a call that came too late. */
  #refuse () {
    this.hasRefused = true
    return new TransactionEndedError()
  }

  /**
   * Runs one of the handler's statements.
   * @template T
   * @param {Nested | null} nested @param {() => Promise<T>} send @param {boolean} isRead True if the statement only reads.
   * @returns {Promise<T>}
   */
  submit (nested, send, isRead = false) {
    if (this.ended) throw this.#refuse()
    if (nested?.turn) return nested.turn.then(() => this.submit(nested, send, isRead))
    this.used = true
    this.#undone = false
    for (const other of this.#open) other.mixed ||= !isRead && !isWithin(nested, other)
    const statement = { nested }
    this.#running.add(statement)
    return send().finally(() => {
      this.#running.delete(statement)
      this.#checkIdle()
    })
  }

  /**
   * Begins a nested transaction. If the handler begins several in parallel, they run one after another. They share one connection, so
   * database locks would not isolate them from each other.
   * @param {Nested | null} parent @param {string} modes
   * @returns {[Nested, Promise<unknown>]}
   */
  beginNested (parent, modes = '') {
    if (this.ended) throw this.#refuse()
    /** @type {Nested} */
    const nested = { parent, calls: storage.getStore()?.calls ?? [], savepoint: null, mixed: false, isNew: true, siblings: [] }
    const current = this.#findSibling(nested)
    if (!current) return [nested, this.#openNested(nested, modes)]
    const { promise: begun, resolve: start } = Promise.withResolvers()
    nested.turn = new Promise((resolve) => this.#queueSiblings(current, [() => {
      nested.turn = undefined
      start(this.ended ? Promise.reject(this.#refuse()) : this.#openNested(nested, modes))
      resolve(null)
      return nested
    }]))
    return [nested, begun]
  }

  /**
   * The handler is beginning transaction B. Returns an open transaction A that runs in parallel with B instead of enclosing it, if any.
   * A and B are parallel in two cases:
   * - A was begun with a callback, and B was begun outside that callback (see markCall).
   * - They have the same parent, and B was begun before A's BEGIN returned.
   * @param {Nested} nested
   */
  #findSibling ({ parent, calls }) {
    const last = this.#open.at(-1)
    return this.#open.find((other) => !isWithin(parent, other) && other.calls.some((call) => !calls.includes(call))) ?? (last?.isNew && last.parent === parent ? last : undefined)
  }

  /**
   * Makes parallel transactions (`siblings`) wait until the transaction `current` ends. That would deadlock if the code in `current` awaits
   * one of them. So a timer checks periodically, and starts them anyway if no statement is running.
   * @param {Nested} current @param {Nested['siblings']} siblings
   */
  #queueSiblings (current, siblings) {
    current.siblings.push(...siblings)
    current.timer ??= setInterval(() => {
      if (this.#running.size > 0) return
      clearInterval(current.timer)
      for (const open of current.siblings.splice(0)) open()
    }, FINISH_TIMEOUT).unref()
  }

  /**
   * Opens a nested transaction. If nothing has run yet, it needs no savepoint, and may raise the isolation level for the whole
   * request.
   * @param {Nested} nested @param {string} modes
   */
  async #openNested (nested, modes) {
    const isFirst = (!this.used || this.#undone) && !this.#open.length && (!modes || (this.session.isDirect && ISOLATION.test(modes)))
    nested.savepoint = isFirst ? null : `payonce_${++this.#savepoints}`
    nested.mixed = this.#running.size > 0
    if (this.#open.length > 0 && this.#open.at(-1) !== nested.parent) this.warn(OVERLAP)
    this.#open.push(nested)
    const commands = [nested.savepoint && `SAVEPOINT ${nested.savepoint}`, modes && `SET TRANSACTION ${modes}`].filter(Boolean).join('; ')
    try {
      // Wait one turn of the event loop even if there is nothing to send. isNew stays true meanwhile, so a transaction that the handler
      // begins in the same turn is recognized as parallel to this one (see #findSibling).
      await (commands ? this.session.execute(commands) : nextTurn())
    } catch (error) {
      await this.rollBackNested(nested).catch(() => {})
      throw error
    } finally {
      nested.isNew = false
    }
  }

  /** @param {Nested} nested */
  async commitNested (nested) {
    if (nested.turn) await nested.turn
    try {
      if (this.ended) throw this.#refuse()
      // Release only the most recent savepoint. Releasing an earlier one would also release the later savepoints of parallel
      // transactions.
      if (nested.savepoint && this.#open.at(-1) === nested) await this.session.execute(`RELEASE SAVEPOINT ${nested.savepoint}`)
    } catch (error) {
      await this.rollBackNested(nested).catch(() => {})
      throw error
    }
    this.#forget(nested)
  }

  /** @param {Nested} nested */
  async rollBackNested (nested) {
    if (nested.turn) await nested.turn
    if (this.ended || !this.#open.includes(nested)) return this.#forget(nested)
    if (nested.mixed) this.#spoiled ??= new Error('a rollback of the handler also undid statements that ran beside that transaction')
    if (this.#responded) this.#spoiled ??= new Error('the handler rolled back after it had responded')
    this.#undone = !nested.savepoint
    try {
      await this.session.rollBackTo(nested.savepoint)
    } catch (/** @type {any} */ error) {
      this.#spoiled ??= error
      throw error
    } finally {
      this.#forget(nested)
    }
  }

  /** @param {Nested} nested */
  #forget (nested) {
    this.#open = this.#open.filter((other) => other !== nested)
    clearInterval(nested.timer)
    const [first, ...others] = nested.siblings.splice(0)
    const next = first?.()
    if (this.ended) others.forEach((refuse) => refuse())
    else if (others.length > 0) this.#queueSiblings(next, others)
    this.#checkIdle()
  }

  #checkIdle () {
    if (!this.#open.length && !this.#running.size) this.#onIdle()
  }

  /**
   * Whether the handler's work on a second connection seems to be waiting for a lock that the handler's own transaction holds. That would
   * be a deadlock. The guard assumes it when all of these are true:
   * - The handler has unfinished work outside this transaction.
   * - This transaction is running no statement.
   * - Some connection is waiting for a lock that this transaction holds.
   */
  async isWaitingForItself () {
    if (!this.outside || this.#running.size > 0 || !this.used || !this.session.isDirect) return false
    return this.session.execute(FIND_BLOCKED).then((/** @type {any} */ { rowCount }) => rowCount > 0, () => false)
  }

  /**
   * Waits until the handler's statements and nested transactions have finished, and throws if its writes must not commit. The wait is
   * needed because a handler may respond from inside a nested transaction, before it has sent all of that transaction's writes.
   * @param {boolean} staysOpen True to let the background work of settle go on afterwards.
   */
  async awaitHandler (staysOpen = false) {
    if (this.borrowed) await this.connecting?.then(() => new Promise(setImmediate))
    const deadline = performance.now() + FINISH_TIMEOUT
    while (this.#open.length || this.#running.size) {
      await withDeadline(new Promise((resolve) => { this.#onIdle = () => resolve(null) }), deadline,
        () => new Error('the handler responded, but left a statement or a transaction unfinished'))
    }
    if (staysOpen) this.isPastSettle = true
    else this.ended = true
    if (this.#spoiled) throw this.#spoiled
  }
}

/** Whether the caller is a handler with a transaction, and has not responded yet. */
const isInHandler = () => storage.getStore()?.transaction.isJoinable() === true

/** Whether the running handler's transaction is a savepoint inside a transaction that a test has opened. */
const isInTestTransaction = () => storage.getStore()?.transaction.session.isNested === true

/**
 * Returns the running handler's context if its transaction is on this client.
 * @param {object} client
 */
function findContext (client) {
  const context = storage.getStore()
  return context?.transaction.client === client ? context : undefined
}

module.exports = {
  Transaction, TransactionEndedError, findContext, isInHandler, isInTestTransaction, leaveTransaction, markCall,
  markTransactions, outsideTransaction
}
