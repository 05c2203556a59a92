'use strict'
// Reads a request's key and body.
/** @import { Request } from 'express' */
/** @import { KeyFunction } from './types' */
/**
 * mayRepeat means that the key is an unquoted header with a comma, so it may be several copies of one key.
 * @typedef {{ key: string, mayRepeat?: boolean, problem?: undefined }
 *   | { key?: undefined, mayRepeat?: undefined, problem: string }} Key
 */

const contract = require('./contract.json')

const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS', 'TRACE']
const PARAMETERS = new RegExp(`^(?:${contract.key_parameters_pattern})$`)
const PRINTABLE = /^[ -~]{1,255}$/

/**
 * Returns the key, or '' if it is malformed. It removes the quotes and any parameters from a quoted key (RFC 8941), so that the key
 * equals its unquoted form.
 * @param {string} value
 */
function parseKey (value) {
  if (value.startsWith('"')) {
    const [, quoted = '', rest = ''] = /^"((?:[^"\\]|\\["\\])*)"(.{0,255})$/.exec(value) ?? []
    value = rest === '' || PARAMETERS.test(rest) ? quoted.replace(/\\(.)/g, '$1') : ''
  }
  return PRINTABLE.test(value) ? value : ''
}

/**
 * Returns the key from the Idempotency-Key header, or the name of the error response to send. Earlier middleware may have set the
 * header.
 * @type {(req: Request) => Key}
 */
function readHeaderKey (req) {
  const value = req.headers['idempotency-key']
  if (value === undefined) return { problem: 'key_missing' }
  if (typeof value !== 'string') return { problem: 'key_repeated' }
  // Node.js joins repeated headers with commas, so use headersDistinct to tell them from one key that contains a comma. Adapters such
  // as serverless-http leave headersDistinct empty.
  if (value.includes(',') && (req.headersDistinct?.['idempotency-key']?.length ?? 0) > 1) return { problem: 'key_repeated' }
  const key = parseKey(value)
  return key ? { key, mayRepeat: key === value && key.includes(',') } : { problem: 'key_invalid' }
}

/**
 * Calls the route's `key`, `note` or `fingerprint` function. Throws if that function reads req.body before a body parser has run. Otherwise a
 * key such as `req.body?.id` would be undefined, and a route with an optional key would silently run unguarded.
 * @type {<T>(req: Request, name: string, find: (req: Request) => T) => Promise<Awaited<T>>}
 */
async function callOption (req, name, find) {
  const unparsed = !Reflect.has(req, 'body') && (req.headers['transfer-encoding'] !== undefined || Number(req.headers['content-length']) > 0)
  if (unparsed) {
    const get = () => { throw new Error(`the ${name} function reads req.body: put the guard after the body parser`) }
    Object.defineProperty(req, 'body', { configurable: true, get })
  }
  try {
    return await find(req)
  } finally {
    if (unparsed) Reflect.deleteProperty(req, 'body')
  }
}

/**
 * Returns the key from the route's `key` function, or the name of the error response to send.
 * @type {(req: Request, find: KeyFunction) => Promise<Key>}
 */
async function findKey (req, find) {
  const value = await callOption(req, 'key', find)
  if (value === undefined || value === null || value === '') return { problem: 'key_missing' }
  // Accept only safe integers as numeric keys: JSON.parse rounds larger numbers, so different requests could share a key.
  const isExact = typeof value === 'string' || typeof value === 'bigint' || Number.isSafeInteger(value)
  return isExact && PRINTABLE.test(String(value)) ? { key: String(value) } : { problem: 'key_invalid' }
}

/**
 * Reads the body and puts it back, so that the handler can still read it. If the body is too large or incomplete, returns the name of
 * the error response to send.
 * @type {(req: Request, limit: number) => Promise<Buffer | string>}
 */
async function readBody (req, limit) {
  if (Number(req.headers['content-length']) > limit) return 'body_too_large'
  if (req.readableDidRead || Buffer.isBuffer(req.body)) { // serverless-http sets req.body without reading the stream
    const body = serializeParsedBody(req)
    return body.length > limit ? 'body_too_large' : body
  }
  // Wait until Node's HTTP parser has finished the current packet. Otherwise, for an empty body, the 'readable' listener below would make
  // the stream emit 'end' too early, and the handler would miss that event.
  if (!req.complete) await new Promise(setImmediate)
  return new Promise((resolve) => {
    /** @type {Buffer[]} */
    const parts = []
    let size = 0
    const read = () => {
      while (size <= limit && req.readableLength > 0) {
        size += req.readableLength
        parts.push(req.read(req.readableLength))
      }
      if (size <= limit && !req.complete && !req.destroyed) return false
      req.off('readable', read).off('close', read)
      if (size > limit || !req.complete) {
        req.resume()
        resolve(size > limit ? 'body_too_large' : 'body_malformed')
      } else {
        const body = Buffer.concat(parts)
        if (size > 0) req.unshift(body)
        resolve(body)
      }
      return true
    }
    if (!read()) req.on('readable', read).on('close', read)
  })
}

/** @param {Request & { rawBody?: unknown }} req */
function serializeParsedBody (req) {
  for (const body of [req.rawBody, req.body]) {
    if (Buffer.isBuffer(body) || typeof body === 'string') return Buffer.from(body)
  }
  if (req.body === undefined || /^multipart\//i.test(req.headers['content-type'] ?? '')) {
    throw new Error('the body has been read and req.body does not hold all of it: put the guard before the upload parser')
  }
  try {
    return Buffer.from(JSON.stringify(req.body))
  } catch { // a replacer is slow, and only a BigInt needs it
    return Buffer.from(JSON.stringify(req.body, (_, value) => typeof value === 'bigint' ? `${value}n` : value))
  }
}

module.exports = { SAFE_METHODS, callOption, findKey, readBody, readHeaderKey }
