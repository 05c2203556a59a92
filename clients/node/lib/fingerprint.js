'use strict'
// Decides which bodies count as the same request.
/** @import { Request } from 'express' */
/** @import { Fingerprint } from './types' */

const crypto = require('node:crypto')
const { canonicalize, serialize } = require('./json')
const { callOption } = require('./request')

/** @type {(data: string | NodeJS.ArrayBufferView) => Buffer} */
const hash = (data) => crypto.hash('sha256', data, 'buffer')

/**
 * Returns the body without its multipart boundary, which changes on a retry. Returns null if the request is not multipart.
 * @type {(req: Request, body: Buffer) => Buffer | null}
 */
function removeBoundary (req, body) {
  const found = /^multipart\/.*;\s*boundary=(?:"([^"]+)"|([^;\s]+))/i.exec(req.headers['content-type'] ?? '')
  return found && Buffer.from(body.toString('latin1').replaceAll(`--${found[1] ?? found[2]}`, '--'), 'latin1')
}

/** @type {(req: Request, body: Buffer, fingerprint: Fingerprint) => Promise<string | NodeJS.ArrayBufferView | null>} */
async function findMeaning (req, body, fingerprint) {
  if (typeof fingerprint !== 'function') return fingerprint === 'json' ? canonicalize(body) : null
  const value = await callOption(req, 'fingerprint', fingerprint)
  if (value === undefined || value === null) return null
  return typeof value === 'string' || ArrayBuffer.isView(value) ? /** @type {string | NodeJS.ArrayBufferView} */ (value) : serialize(value)
}

/**
 * Returns the body's hash, and a second hash that the guard also accepts. The second hash ignores the route's `fingerprint` option, so
 * that a key stored before that option was added still matches its retry.
 * @type {(req: Request, body: Buffer, fingerprint: Fingerprint) => Promise<[Buffer, Buffer]>}
 */
async function hashBody (req, body, fingerprint) {
  const meaning = await findMeaning(req, body, fingerprint)
  const parts = removeBoundary(req, body)
  const raw = hash(parts ?? body)
  return meaning === null ? [raw, parts ? hash(body) : raw] : [hash(meaning), raw]
}

module.exports = { hash, hashBody }
