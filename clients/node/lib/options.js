'use strict'
// Checks the options of a route or a job, and fills in their defaults.
/** @import { RouteOptions, RunOptions } from './types' */

const { formatScope } = require('./scope')

const LEASE = 60
const LIMIT = 1 << 20
/** The keys of `run` and `once` last three years, which outlasts every provider's redelivery. */
const JOB_TTL = 1095 * 86400

/** @type {(owner: string, others: object) => void} */
function rejectUnknown (owner, others) {
  const names = Object.keys(others).join(', ')
  if (names) throw new TypeError(`${owner} has no option ${names}; correct its name, or remove it`)
}

/** @param {{ lease: number, ttl: number, limit: number, wait: number }} options */
function checkRanges ({ lease, ttl, limit, wait }) {
  if (!(lease > 0 && lease <= 86400 && ttl - lease >= 0 && ttl <= 3650 * 86400 && limit >= 0)) {
    throw new RangeError('lease must be above 0 and at most 86400 seconds, ttl at least the lease and at most 3650 days, limit a number of bytes')
  }
  if (!(typeof wait === 'number' && wait >= 0 && wait <= 86400)) throw new RangeError('wait must be 0 to 86400 seconds')
}

/** @param {RouteOptions} options */
function readOptions (options) {
  const {
    scope, transaction, key, optional, classify, note, durableClaim, recovers, ambient = true,
    fingerprint = 'raw', lease = LEASE, ttl = 86400, limit = LIMIT, wait = 0, store = [], ...others
  } = options ?? {}
  rejectUnknown('a route', others)
  if (typeof scope !== 'function' && formatScope(scope) === undefined) {
    throw new TypeError("scope is required: it keeps one caller's responses from another")
  }
  checkRanges({ lease, ttl, limit, wait })
  if ([key, classify].some((option) => option !== undefined && typeof option !== 'function')) throw new TypeError('key and classify must be functions')
  if (note !== undefined && typeof note !== 'function') throw new TypeError('note must be a function of the request')
  if (fingerprint !== 'raw' && fingerprint !== 'json' && typeof fingerprint !== 'function') throw new TypeError("fingerprint must be 'raw', 'json' or a function")
  return {
    scope,
    transaction,
    key,
    fingerprint,
    ambient: Boolean(ambient),
    optional: Boolean(optional),
    durableClaim: Boolean(durableClaim),
    recovers: Boolean(recovers),
    classify,
    note,
    lease,
    ttl,
    limit,
    wait,
    store: typeof store === 'string' ? [store] : [...store]
  }
}

/** @param {RunOptions} options */
function readRunOptions (options = {}) {
  if (typeof options !== 'object' || options === null) throw new TypeError('the options of run must be an object')
  const { transaction, signal, note, ambient = true, durableClaim = false, recovers = false, lease = LEASE, ttl = JOB_TTL, limit = LIMIT, wait = 0, ...others } = options
  rejectUnknown('run', others)
  if ([ambient, durableClaim, recovers].some((flag) => typeof flag !== 'boolean')) throw new TypeError('ambient, durableClaim and recovers must be true or false')
  if ([lease, ttl, limit].some((size) => typeof size !== 'number')) throw new TypeError('lease, ttl and limit must be numbers')
  if (transaction && transaction !== true && Object(transaction) !== transaction) throw new TypeError('transaction must be true or a client')
  if (signal !== undefined && typeof signal?.throwIfAborted !== 'function') throw new TypeError('signal must be an AbortSignal')
  checkRanges({ lease, ttl, limit, wait })
  return { transaction, signal, note, ambient, durableClaim, recovers, lease, ttl, limit, wait, store: [] }
}

module.exports = { JOB_TTL, readOptions, readRunOptions, rejectUnknown }
