'use strict'
// What lets an application trace a key to its provider: the note, the references, and the log line about a doubt.

const { hash } = require('node:crypto')
const { serializeResult } = require('./json')

const NOTE_LIMIT = 2048
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'
const UNSTORABLE = /\\u(?:0000|d[89a-f])/ // JSON.stringify escapes a surrogate only if it is alone
const REMEMBERED = 1000

/** @type {Set<string>} The doubts that were logged last. */
const logged = new Set()

/** @type {(note: unknown, name?: string, serialize?: (value: unknown) => string) => string} */
function serializeNote (note, name = 'note', serialize = serializeResult) {
  let text
  try {
    text = serialize(note)
  } catch (/** @type {any} */ error) {
    throw new TypeError(`${name} must be JSON: ${error.message}`, { cause: error })
  }
  if (!text?.startsWith('{')) throw new TypeError(`${name} must be a JSON object`)
  const size = Buffer.byteLength(text)
  if (size > NOTE_LIMIT) throw new RangeError(`${name} must be at most ${NOTE_LIMIT} bytes of JSON, but has ${size}`)
  if (UNSTORABLE.test(text.replaceAll('\\\\', ''))) throw new TypeError(`${name} must have no U+0000 or lone surrogate`)
  return text
}

/**
 * Returns the function `reference` of a claim or a doubt. It gives the same results as guard.reference in SQL.
 * @type {(downstreamKey: string) => (step: string) => string}
 */
const bindReference = (downstreamKey) => (step) => {
  if (typeof step !== 'string' || !/^[^\0\p{Surrogate}]+$/u.test(step)) {
    throw new TypeError('step must be non-empty text')
  }
  if (!downstreamKey) throw new TypeError('this key is not stored, so it has no references')
  const digest = hash('sha256', `${downstreamKey}:${step}`, 'buffer')
  return Array.from(digest.subarray(0, 20), (byte) => ALPHABET[byte % 32]).join('')
}

/**
 * Describes a key on one line without control characters, because its client chose it.
 * @type {(doubt: { scope: string, key: string, downstreamKey: string }) => string}
 */
const describeKey = ({ key, downstreamKey }) => JSON.stringify({ key, downstreamKey }) // The scope may be a secret.
  .replace(/[\x7f-\x9f\u2028-\u202e]/g, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Logs a doubt, unless this process has just done so. A client may retry a refused request many times.
 * @type {(doubt: { scope: string, key: string, downstreamKey: string, firstAttemptAt: Date }, reason: string) => void}
 */
function logDoubt (doubt, reason) {
  const name = `${doubt.downstreamKey} ${Math.floor(doubt.firstAttemptAt.getTime() / 1000)}`
  if (logged.has(name)) return
  logged.add(name)
  if (logged.size > REMEMBERED) logged.delete(String(logged.values().next().value))
  console.warn(`payonce: ${reason}, so its key is in doubt: ${describeKey(doubt)}`)
}

/** @param {{ downstream_key: string, first_attempt_at: number }} row */
const readTrace = (row) =>
  ({ downstreamKey: row.downstream_key, firstAttemptAt: new Date(row.first_attempt_at * 1000) })

module.exports = { bindReference, describeKey, logDoubt, readTrace, serializeNote }
