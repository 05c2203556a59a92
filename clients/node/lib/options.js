'use strict'
// Checks a route's options at startup, and fills in their defaults.
/** @import { LegacyOptions, RouteOptions } from './types' */
/** @typedef {Omit<RouteOptions, 'scope'> & Partial<Pick<LegacyOptions, 'scope' | 'pool' | 'schema'>>} Options */

const { formatScope } = require('./scope')

/**
 * The earlier constructor passes any other value to pg as it is. Its stored keys depend on that, also for an array.
 * @type {(scope: unknown, legacy: boolean) => unknown}
 */
function readScope (scope, legacy) {
  if (!legacy) return formatScope(scope)
  return typeof scope === 'object' ? scope : formatScope(scope) ?? (scope === '' ? undefined : scope)
}

/** @param {Options} options @param {boolean} legacy */
function readOptions (options, legacy) {
  const {
    scope, transaction, key, optional, classify, durableClaim, recovers, ambient = true,
    fingerprint = 'raw', lease = 60, ttl = 86400, limit = 1 << 20, store = [], ...others
  } = options ?? {}
  if (typeof scope !== 'function' && readScope(scope, legacy) === undefined) throw new TypeError("scope is required: it keeps one caller's responses from another")
  if (!(lease > 0 && lease <= 86400 && ttl - lease >= 0 && ttl <= 3650 * 86400 && limit >= 0)) {
    throw new RangeError('lease must be above 0 and at most 86400 seconds, ttl at least the lease and at most 3650 days, limit a number of bytes')
  }
  if ([key, classify].some((option) => option !== undefined && typeof option !== 'function')) throw new TypeError('key and classify must be functions')
  if (fingerprint !== 'raw' && fingerprint !== 'json' && typeof fingerprint !== 'function') throw new TypeError("fingerprint must be 'raw', 'json' or a function")
  // Refusing these would stop programs that have always passed them.
  const ignored = Object.keys(others).filter((name) => !legacy || !['pool', 'schema'].includes(name))
  if (ignored.length > 0) console.warn(`payonce: a route ignores the unknown options ${ignored.join(', ')}`)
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
    lease,
    ttl,
    limit,
    store: typeof store === 'string' ? [store] : [...store]
  }
}

module.exports = { readOptions, readScope }
