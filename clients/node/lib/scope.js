'use strict'
// Turns a route's scope into the text that is stored.

/** @type {(part: unknown) => boolean} */
const isPart = (part) => (typeof part === 'string' && part !== '') || typeof part === 'bigint' || Number.isFinite(part)

/** @type {(scope: unknown) => unknown[]} */
const listParts = (scope) => Array.isArray(scope) ? Array.from(scope) : [scope]

/**
 * Returns a scope as text, or undefined if it is not valid. A single part is returned as it is, and several parts as a JSON array.
 * @param {unknown} scope
 */
function formatScope (scope) {
  const parts = listParts(scope)
  if (parts.length === 0 || !parts.every(isPart)) return undefined
  return parts.length === 1 ? String(parts[0]) : JSON.stringify(parts.map(String))
}

/**
 * Tells why a scope is invalid. True means that a part is only missing, as for an anonymous caller. False means that a part has the wrong
 * type.
 * @type {(scope: unknown) => boolean}
 */
const isScopeMissing = (scope) => listParts(scope).every((part) => !part || isPart(part))

/** @type {(scope: unknown) => boolean} */
const hasOnePart = (scope) => listParts(scope).length === 1

module.exports = { formatScope, hasOnePart, isScopeMissing }
