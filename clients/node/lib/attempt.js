'use strict'
// One attempt at a request or a job, from its claim to its stored response. The guard's SQL decides what happens to the key.
/** @import { Step } from './batch' */
/** @import { Database, Row } from './database' */
/** @import { Layer, Session, Transaction } from './transaction' */
/** @import { Claim, Classify, Result } from './types' */
/**
 * @typedef {{ database: Database, layer?: Layer, durableClaim: boolean, ambient: boolean, recovers: boolean, classify?: Classify,
 *   lease: number, ttl: number, limit: number, wait: number, store: string[] }} Settings
 * @typedef {{ scope: string, key: string, target: string, hash: Buffer, previousHash: Buffer | null,
 *   note?: string, mayRepeat?: boolean }} Identity
 * @typedef {{ status: number, headers: Map<string, unknown>, body: Buffer | null }} Reply body is null if it could not be encoded.
 * @typedef {{ status: number, headers: Record<string, string>, body: Buffer | null, result: Result | 'by_status' }} Ending
 * @typedef {[status: number, headers: string, body: Buffer | null, result: Ending['result']]} Stored An Ending as SQL arguments.
 */
/**
 * How a response came about.
 * @typedef {object} Origin
 * @property {boolean} raised It comes from an error handler.
 * @property {boolean} [isRouted] It comes from a route, and not from the router itself.
 * @property {boolean} [wasReplaced] It comes from middleware, in place of the handler's success.
 * @property {() => Promise<boolean>} [passOut] Sends a success through middleware, and tells whether it is still one.
 */
/**
 * Runs a statement outside the handler's transaction. The timeout defaults to the claim timeout.
 * @typedef {{ call: (call: Step, timeout?: number, onSend?: import('./connection').OnSend) => Promise<Row> }} Caller
 */
/**
 * How an attempt holds its key. The implementations are in claims/.
 * @typedef {object} KeyClaim
 * @property {Caller} caller
 * @property {string} downstreamKey
 * @property {Date} firstAttemptAt
 * @property {boolean} recovered
 * @property {() => Promise<Row | null>} take Claims the key, or returns what to send instead.
 * @property {(response: Stored, state: string) => Step} bindClose
 * @property {(response: Stored, state: string) => Step} bindSuccess A shorter call for a success inside the handler's
 *   transaction, or without one. Unless its outcome is 'completed', the call from bindClose must follow.
 * @property {() => Required<Step>} bindHold
 * @property {() => Promise<void>} [extend]
 * @property {() => Promise<void>} [renew] Used instead of extend if the handler has a transaction.
 */

const { randomUUID } = require('node:crypto')
const { LockClaim } = require('./claims/lock')
const { RowClaim } = require('./claims/row')
const { DENIED, FINISH_TIMEOUT, PoolFullError, isKeyLocked, isTransient } = require('./connection')
const contract = require('./contract.json')
const { describeOutcome } = require('./database')
const { holdOpen } = require('./drain')
const { LeaseLostError } = require('./errors')
const { queryInTransaction } = require('./layers/once')
const { bindReference, describeKey, logDoubt } = require('./note')
const { SetupError, testing } = require('./setup')
const { explainFailure } = require('./version')

const LEASES = 10 // a handler may run for this many lease lengths
const RESULTS = ['success', 'failure', 'no_effect', 'unknown']
const UNUSED = "a handler succeeded without using the route's transaction; if it wrote rows elsewhere, they did not commit with its response"
const FAILED_ELSEWHERE = "a handler failed without using the guard's transaction. It may have written elsewhere"
const REPLACED = "middleware failed or replaced a handler's success (if that is intended, see storeResponses)"
const NO_TRANSACTION = { query () { throw new Error('claim.tx needs the route option transaction') } }

/** @type {(name: string) => { name: string, lower: string }} */
const addLowerCase = (name) => ({ name, lower: name.toLowerCase() })
const STORED_HEADERS = contract.stored_headers.map(addLowerCase)

/** The guard's SQL releases the key after these redirects, unless it is told that they are a success. */
const REPEATING_REDIRECTS = [307, 308]
/** The statuses that are typical of a rate limiter or a login check. */
const REJECTIONS = [401, 425, 429]
let hasExplainedRejection = false

/** @type {(ending: Pick<Ending, 'status' | 'result'>) => boolean} */
const isSuccess = ({ status, result }) =>
  result === 'by_status' ? status < 400 && !REPEATING_REDIRECTS.includes(status) : result === 'success'

/**
 * Says once how to keep a rejected request's key out of doubt.
 * @param {Ending} ending
 */
function explainRejection ({ status, result }) {
  if (hasExplainedRejection || result !== 'by_status' || !REJECTIONS.includes(status)) return
  hasExplainedRejection = true
  console.warn(`payonce: ${contract.messages.not_released}`)
}

/** @param {unknown} error */
function explainRefusal (error) {
  if (isKeyLocked(error)) return describeOutcome('conflict')
  const [problem, hint] = error instanceof PoolFullError
    ? ['busy', 'the server is busy']
    : isTransient(error) ? ['unavailable', 'the database is unavailable'] : ['failed', "check the guard's setup"]
  console.error(`payonce: the handler did not run; ${hint}:`, error instanceof SetupError ? error.message : String(error))
  if (testing.standIn) console.error("payonce: the stand-in opens a transaction on the route's client; if this test has no database, call useStandIn({ tx })")
  return describeOutcome(problem, error)
}

class Attempt {
  /** @type {Transaction | undefined} */
  transaction
  /**
   * True if the guard ended the request because of a deadlock: the handler's second connection was waiting for a lock that the handler's
   * own transaction held.
   */
  waitedForItself = false
  #settings
  #name
  #identity
  /** @type {Session | undefined} */
  #session
  /** @type {KeyClaim | undefined} */
  #claim
  /** @type {Result | undefined} */
  #declared
  /** @type {unknown} Why the handler's transaction failed. */
  #failure
  #lost = false
  /** The handler succeeded, but its success did not leave the application. */
  #replaced = false
  /** The application ended the request while the handler was waiting for a full pool. */
  #cutShort = false
  /** @type {NodeJS.Timeout | undefined} */
  #timer
  /** @type {Promise<void> | undefined} */
  #extending
  #finishing = false
  /** Lets the application's database client close. */
  #allowClose = () => {}

  /**
   * @param {Settings} settings @param {Identity | null} identity Null if the key is optional and absent.
   * @param {{ scope: string, key: string }} name What the handler's claim shows.
   */
  constructor (settings, identity, name = identity ?? { scope: '', key: '' }) {
    this.#settings = settings
    this.#name = name
    this.#identity = identity
  }

  /** The result that the handler has declared with claim.release() or claim.abandon(), if any. */
  get declared () {
    return this.#declared
  }

  /**
   * Claims the key, or returns what to send instead of running the handler.
   * @param {AbortSignal} [signal] Ends a wait for another attempt.
   */
  begin (signal) {
    const { database, wait } = this.#settings
    return wait > 0 ? database.waiters.repeat(() => this.#take(), wait, signal) : this.#take()
  }

  /** @returns {Promise<Row | null>} */
  async #take () {
    const { database, layer, durableClaim, recovers, lease } = this.#settings
    const identity = this.#identity
    const lifetime = (LEASES + 1) * lease * 1000 + 3 * FINISH_TIMEOUT
    try {
      if (layer?.drains) this.#allowClose = await holdOpen(layer.drains, lifetime)
      const session = this.#session = await layer?.open(database.claimTimeout)
      if (identity?.mayRepeat) await this.#resolveKey(identity)
      const claim = identity && (session?.isNested && !durableClaim && !recovers && !identity.note
        ? new LockClaim(this.#settings, identity, session)
        : new RowClaim(this.#settings, identity, session))
      const refusal = await claim?.take()
      if (refusal) return await this.cancel().then(() => refusal)
      this.#claim = claim ?? undefined
      await session?.start()
      if (session) this.transaction = await layer?.join(session, lifetime)
      return null
    } catch (error) {
      await this.cancel()
      return explainRefusal(await explainFailure(error, database, layer?.source))
    }
  }

  /**
   * Replaces a header that repeats one key with that key. The guard's SQL decides, because a stored key may be the
   * whole header. The call goes where the claim will go.
   * @param {Identity} identity
   */
  async #resolveKey (identity) {
    const { database } = this.#settings
    const call = database.bind('resolve_key', [identity.scope, identity.key])
    const caller = this.#session?.isDirect ? this.#session : database
    const { key } = await caller.call(call).catch((error) => {
      if (error.code !== DENIED || caller === database) throw error
      return database.call(call)
    })
    Object.assign(identity, { key, mayRepeat: false })
  }

  /**
   * Returns the handler's claim. If the handler is still running after ten lease lengths, onHung is called.
   * @param {() => void} onHung
   * @returns {Claim<any>}
   */
  start (onHung) {
    const { lease } = this.#settings
    let left = 3 * LEASES
    this.#timer = setInterval(() => {
      if (left-- === 0) {
        clearInterval(this.#timer)
        onHung()
      } else if (this.transaction) {
        if (left >= 3) this.#claim?.renew?.() // the last renewal lasts until the end of the tenth lease
        if (left < 3 * (LEASES - 1) && !this.#finishing) this.#endSelfWait(this.transaction, onHung)
      } else {
        this.#extending ??= this.#claim?.extend?.().then(() => { this.#extending = undefined })
      }
    }, lease * 1000 / 3).unref()
    const { downstreamKey, firstAttemptAt } = this.#claim ?? { downstreamKey: randomUUID(), firstAttemptAt: new Date() }
    return {
      scope: this.#name.scope,
      key: this.#name.key,
      downstreamKey,
      reference: bindReference(downstreamKey),
      firstAttemptAt,
      recovered: this.#claim?.recovered ?? false,
      tx: this.transaction?.tx ?? NO_TRANSACTION,
      release: () => { this.#declared ??= 'no_effect' },
      abandon: () => { this.#declared = 'unknown' },
      hold: async (tx) => {
        const call = this.#claim?.bindHold()
        if (call) this.#lost ||= !(await queryInTransaction(tx, call.text, call.values)).ok
        if (this.#lost) throw new LeaseLostError('another attempt has taken over this idempotency key')
      }
    }
  }

  /**
   * Ends the request if the handler is deadlocked: its second connection is waiting for a lock that its own transaction holds. The guard
   * cannot stop the handler's code, so the key is left in doubt.
   * @param {Transaction} transaction @param {() => void} onHung
   */
  async #endSelfWait (transaction, onHung) {
    if (!await transaction.isWaitingForItself() || transaction.ended) return
    console.error("payonce: ending a request that waits for itself: its work in outsideTransaction or run needs a lock of its own transaction")
    this.#declared = 'unknown'
    this.waitedForItself = true
    onHung()
  }

  /** @param {unknown} error */
  #reportFailure = (error) => {
    console.error("payonce: the handler's transaction failed:", String(error))
    this.#failure ??= error
    return null
  }

  /** Releases a key whose handler never ran. */
  async cancel () {
    if (this.transaction) this.transaction.ended = true
    await this.#session?.end(false).catch(this.#reportFailure)
    await this.#store([500, '{}', Buffer.alloc(0), 'no_effect'], this.#session ? 'ended' : 'none', false)
    this.#allowClose()
  }

  /**
   * Records the handler's response. Returns what to send instead, if anything.
   * @param {Reply | null} response @param {Origin} origin
   * @returns {Promise<Row | null>}
   */
  async finish (response, origin) {
    this.#finishing = true
    try {
      const ending = await this.#judge(response, origin)
      if (this.#claim && !this.transaction) {
        if (origin.wasReplaced) this.#replaced = !this.#declared
        else if (isSuccess(ending) && origin.passOut) this.#replaced = !await origin.passOut()
        if (this.#replaced || this.#declared === 'unknown') ending.result = 'unknown'
      }
      // Renewals go on while a transaction ends, which may mean waiting for a statement or a connection.
      if (!this.transaction) clearInterval(this.#timer)
      return await this.#record(ending)
    } finally {
      clearInterval(this.#timer)
      this.#allowClose()
    }
  }

  /** @param {Ending} ending @returns {Promise<Row | null>} */
  async #record (ending) {
    if (this.#extending) await this.#extending
    const { transaction } = this
    const succeeded = isSuccess(ending)
    const stored = this.#describe(ending)
    // Normally #endTransaction stores the response too. If there is no transaction, or #endTransaction returns null (for example, because
    // COMMIT reported an error), #store stores the response separately. That is safe even if the COMMIT did succeed. #store then finds the
    // response already stored, and only waits until the synchronous standby, if any, has it too.
    const row = (transaction && await this.#endTransaction(transaction, stored, succeeded)) ?? await this.#store(stored, this.#state, succeeded)
    this.#logIfInDoubt(row.outcome)
    if (row.outcome === 'abandoned') explainRejection(ending)
    if (transaction && row.outcome === 'replay' && (this.#lost || (succeeded && transaction.used))) {
      const name = describeKey({ ...this.#name, downstreamKey: this.#claim?.downstreamKey ?? '' })
      console.warn(`payonce: ${contract.messages.discarded}: ${name}`)
    }
    if (transaction && !transaction.used && succeeded) transaction.warn(UNUSED)
    transaction?.settle(row.outcome === 'completed')
    if (this.waitedForItself) return describeOutcome('unconfirmed')
    return ['completed', 'released', 'abandoned'].includes(row.outcome) ? null : { cause: this.#failure, ...row }
  }

  /** @param {string} outcome How the attempt ended. */
  #logIfInDoubt (outcome) {
    if (!this.#claim) return
    const { downstreamKey, firstAttemptAt } = this.#claim
    const log = (/** @type {string} */ reason) => logDoubt({ ...this.#name, downstreamKey, firstAttemptAt }, reason)
    const unfinished = this.transaction?.used === false ? FAILED_ELSEWHERE : 'an attempt did not finish'
    if (outcome === 'abandoned') log(this.#replaced ? REPLACED : unfinished)
    if (outcome === 'unconfirmed') log("the database did not confirm an attempt's result")
    if (outcome === 'failed' && (this.#settings.recovers || this.#identity?.note)) log('an attempt did not commit')
  }

  /**
   * @param {Reply | null} response @param {Origin} origin
   * @returns {Promise<Ending>}
   */
  async #judge (response, { raised, isRouted }) {
    /** @type {Record<string, string>} */
    const headers = Object.create(null)
    for (const [name, value] of response?.headers ?? []) headers[name.toLowerCase()] = Array.isArray(value) ? value.join(', ') : String(value)
    const [status, body] = response ? [response.status, response.body] : [500, Buffer.alloc(0)]
    const { classify } = this.#settings
    let result = this.#declared
    try {
      if (!result && response && body && classify) result = await classify({ status, headers, body }) ?? undefined
      if (result !== undefined && !RESULTS.includes(result)) throw new TypeError(`it must return nothing or one of ${RESULTS.join(', ')}`)
    } catch (/** @type {any} */ error) {
      // Log only the name of a JSON syntax error, because its message quotes the response.
      console.error('payonce: classify failed, so the result is unknown:', error instanceof SyntaxError ? error.name : String(error))
      result = 'unknown'
    }
    if (!result && isRouted && REPEATING_REDIRECTS.includes(status)) result = 'success'
    // If the handler threw, the request has failed, even if an error handler responded with 200 or a redirect.
    if (raised && isSuccess({ status, result: result ?? 'by_status' })) {
      console.warn('payonce: a handler threw, but its response looks like a success; the guard treats it as a 500, and rolls back its transaction')
      return { status: 500, headers, body, result: 'by_status' }
    }
    return { status, headers, body, result: result ?? 'by_status' }
  }

  /**
   * The state of the guard's transaction, as reported to the guard's SQL when a response is stored without committing that transaction.
   * - 'ended': the handler used the transaction, so its writes roll back. An attempt that has lost its key also reports 'ended'.
   * - 'none': the handler used no transaction of the guard. It may have committed writes on another connection instead.
   *   A handler whose wait for a connection was cut short counts as this too, because it may have charged before.
   */
  get #state () {
    return (this.transaction?.used && !this.#cutShort) || this.#lost ? 'ended' : 'none'
  }

  /** @param {Transaction} transaction @param {Stored} response @param {boolean} succeeded */
  async #endTransaction (transaction, response, succeeded) {
    const mayCommit = Boolean(succeeded && await transaction.awaitHandler().then(() => true, this.#reportFailure))
    transaction.ended = true
    const { session } = transaction
    this.#cutShort = !succeeded && session.stopWaiting?.() === true
    const claim = this.#claim
    const close = mayCommit
      ? claim?.bindSuccess(response, 'committing')
      : claim?.caller === session ? claim.bindClose(response, this.#state) : undefined
    return session.end(mayCommit, close).then((row) => !claim && mayCommit ? describeOutcome('completed') : row, this.#reportFailure)
  }

  /** @param {Stored} response @param {string} state @param {boolean} succeeded */
  async #store (response, state, succeeded) {
    if (!this.#claim) return describeOutcome(succeeded && this.#session ? 'failed' : 'released')
    try {
      if (succeeded && state === 'none' && !this.#session) {
        const row = await this.#claim.caller.call(this.#claim.bindSuccess(response, state), FINISH_TIMEOUT)
        if (row.outcome === 'completed') return row
      }
      return await this.#claim.caller.call(this.#claim.bindClose(response, state), FINISH_TIMEOUT)
    } catch (error) {
      console.error('payonce: could not record a response; its idempotency key may be in doubt:', String(error))
      return describeOutcome('unconfirmed', error)
    }
  }

  /** @param {Ending} ending @returns {Stored} */
  #describe ({ status, headers, body, result }) {
    const { store, limit } = this.#settings
    /** @type {Record<string, string>} */
    const stored = {}
    for (const { name, lower } of [...STORED_HEADERS, ...store.map(addLowerCase)]) {
      if (lower in headers) stored[name] = headers[lower]
    }
    return [status, JSON.stringify(stored), body && body.length <= limit ? body : null, result]
  }
}

module.exports = { Attempt }
