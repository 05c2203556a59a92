'use strict'
// The class Verdict; types.d.ts documents it.
/** @import { VerdictResponse } from './types' */

const { validateHeaderName, validateHeaderValue } = require('node:http')
const { serializeResult } = require('./json')

/**
 * Returns a response as SQL arguments. A mistake must fail here, because a stored response is never replaced.
 * @type {(response: any) => [status: number, headers: string, body: Buffer]}
 */
function encodeResponse (response) {
  const isJob = Object.keys(response ?? {}).join() === 'value'
  const { status, body, headers = {}, ...others } =
    isJob ? { status: 200, body: response.value ?? null } : response ?? {}
  if (!(Number.isInteger(status) && status >= 200 && status <= 599) || Object.keys(others).length > 0) {
    throw new TypeError('a verdict needs { status, body, headers } for a route, or { value } for a job')
  }
  if (Object.prototype.toString.call(headers) !== '[object Object]') throw new TypeError('headers must be plain data')
  const isJson = body !== undefined && (isJob || !Buffer.isBuffer(body))
  /** @type {Record<string, string>} */
  const stored = isJson ? { 'Content-Type': 'application/json' } : {}
  for (const [name, value] of Object.entries(headers)) {
    validateHeaderName(name)
    validateHeaderValue(name, value)
    stored[/^content-type$/i.test(name) ? 'Content-Type' : name] = String(value)
  }
  return [status, JSON.stringify(stored), Buffer.from(isJson ? serializeResult(body) : body ?? '')]
}

class Verdict {
  /** @param {'paid' | 'unpaid' | 'unknown'} kind @param {unknown[]} values The arguments for guard.settle_doubt. */
  constructor (kind, values) {
    this.kind = kind
    this.values = values
  }

  /** @param {VerdictResponse} response */
  static paid (response) {
    return new Verdict('paid', ['paid', ...encodeResponse(response)])
  }

  /** @param {VerdictResponse} response */
  static unpaid (response, { closed = false } = {}) {
    if (typeof closed !== 'boolean') throw new TypeError('closed must be true or false')
    return new Verdict('unpaid', [closed ? 'closed' : 'unpaid', ...encodeResponse(response)])
  }

  static unknown () {
    return new Verdict('unknown', [])
  }
}

module.exports = { Verdict }
