'use strict'
// Implements Guard.run. A job is handled like a request whose response is the function's result as JSON.
/** @import { Reply } from './attempt' */
/** @import { Row } from './database' */
/** @import { Base } from './route' */
/** @import { Claim, RunOptions } from './types' */
/**
 * How the job's function ended. error is what the function threw.
 * @typedef {{ reply: Reply, value?: unknown, error?: unknown }} Ended
 */

const { Attempt } = require('./attempt')
const contract = require('./contract.json')
const { InDoubtError, InProgressError, MismatchError, ResultNotStoredError, UnavailableError } = require('./errors')
const { hash } = require('./fingerprint')
const { parse, serializeArguments, serializeResult } = require('./json')
const { isChooser, joinOption } = require('./layers')
const { describeKey, readTrace, serializeNote } = require('./note')
const { readRunOptions } = require('./options')
const { formatScope } = require('./scope')
const { testing } = require('./setup')

// Matches up to 255 code points that PostgreSQL stores unchanged. PostgreSQL cannot store NUL. Lone surrogates would all become U+FFFD, so
// different keys could collide.
const STORABLE = /^[^\0\p{Surrogate}]{1,255}$/u
const HEADERS = new Map([['Content-Type', 'application/json']])
const [RETURNED, THREW, STILL_RUNNING] = [200, 500, 504]

/** @type {(status: number, body?: Buffer | null) => Reply} */
const createReply = (status, body = Buffer.alloc(0)) => ({ status, headers: HEADERS, body })

/** @type {(scope: unknown, key: unknown, args: unknown) => import('./attempt').Identity} */
function identify (scope, key, args) {
  const text = formatScope(scope)
  if (text === undefined || !STORABLE.test(text)) throw new TypeError('scope must be a non-empty string, a number or an array of these, with at most 255 characters and no U+0000')
  if (typeof key !== 'string' || !STORABLE.test(key)) throw new TypeError('key must be a string of 1 to 255 characters without U+0000')
  return { scope: text, key, target: contract.run_target, hash: hash(serializeArguments(args)), previousHash: null }
}

/** @type {(work: () => unknown) => Promise<Ended>} */
async function callFunction (work) {
  let value
  try {
    value = await work()
  } catch (error) {
    return { reply: createReply(THREW), error }
  }
  try {
    return { reply: createReply(RETURNED, Buffer.from(serializeResult(value))), value }
  } catch {
    return { reply: createReply(RETURNED, null), value }
  }
}

/**
 * Returns a stored result, or throws the matching error for any other outcome.
 * @type {(row: Row, lease: number) => { value: any, replayed: boolean }}
 */
function readOutcome (row, lease) {
  switch (row.outcome) {
    case 'replay':
      if (row.status === 409 && row.body.includes('"answer_not_stored"')) throw new ResultNotStoredError()
      if (row.status < 200 || row.status > 299) throw new ResultNotStoredError(`this key was resolved with the status ${row.status}, so it has no result`)
      try {
        return { value: parse(row.body.toString()), replayed: true }
      } catch {
        throw new ResultNotStoredError() // omit the cause, because the message of a JSON error quotes the result
      }
    case 'conflict': throw new InProgressError(lease)
    case 'in_doubt': throw new InDoubtError(row.in_doubt ? readTrace(row) : undefined)
    case 'mismatch': throw new MismatchError(undefined, row.in_doubt ? readTrace(row) : undefined)
    case 'other_schema': throw new MismatchError(contract.messages.other_schema)
    default: throw new UnavailableError(contract.problems.unavailable.retry_after, { cause: row.cause })
  }
}

/**
 * @param {Base} base @param {(message: string) => void} warn
 * @param {unknown} scope @param {unknown} key @param {unknown} args @param {(claim: Claim) => unknown} work @param {RunOptions} [given]
 */
async function runJob (base, warn, scope, key, args, work, given) {
  const identity = identify(scope, key, args)
  // Reject generator functions: calling one runs none of its code, yet the key would be marked as done.
  if (typeof work !== 'function' || /Generator/.test(Object.prototype.toString.call(work))) throw new TypeError('run needs a function that does the work')
  const { transaction: client, signal, note, ...options } = readRunOptions(given)
  if (note !== undefined) identity.note = serializeNote(note)
  if (isChooser(client)) throw new TypeError('transaction must be true or a client, because a job has no request to choose one by')
  const { standIn } = testing
  const layer = standIn ? standIn.join(client) : joinOption(client, base.ownLayer)
  signal?.throwIfAborted()

  const attempt = new Attempt({ ...options, ...base, layer }, standIn ? null : identity, identity)
  const refusal = await attempt.begin(signal)
  if (signal?.aborted) {
    if (!refusal) await attempt.cancel()
    throw signal.reason
  }
  if (refusal?.cause instanceof TypeError) throw refusal.cause // a TypeError is a setup mistake, which a retry cannot fix
  if (refusal) return readOutcome(refusal, options.lease)

  const { transaction } = attempt
  if (transaction) transaction.warn = warn
  let giveUp = () => {}
  const started = attempt.start(() => transaction && giveUp())
  /** @type {Ended} */
  const { reply, value, error } = await new Promise((resolve) => {
    giveUp = () => resolve({ reply: createReply(STILL_RUNNING) })
    const claim = standIn && !layer ? { ...started, tx: standIn.createClaim(identity.key, client).tx } : started
    const call = () => callFunction(() => work(claim))
    ;(transaction && options.ambient ? transaction.enter(call) : call()).then(resolve)
  })
  transaction?.noteResponse()
  const { declared } = attempt
  const replacement = await attempt.finish(reply, { raised: reply.status !== RETURNED })

  // A verdict may have come first. Its result then replaces the function's error, which is usually from claim.hold.
  if (reply.status === THREW && !(identity.note && replacement?.outcome === 'replay')) throw error
  if (replacement?.outcome !== 'replay' && declared === 'unknown') throw new InDoubtError(started)
  if (replacement) return readOutcome(replacement, options.lease)
  if (reply.status === STILL_RUNNING) throw new InProgressError(options.lease)
  if (!declared && (!reply.body || reply.body.length > options.limit)) {
    const problem = reply.body ? 'is too large' : 'is not JSON'
    console.error(`payonce: a job's result ${problem}; later calls get ResultNotStoredError: ${describeKey(started)}`)
  }
  return { value: reply.body ? parse(reply.body.toString()) : value, replayed: false }
}

module.exports = { identify, runJob }
