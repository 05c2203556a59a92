'use strict'
// Sends replays and the guard's own error responses (application/problem+json).
/** @import { Response } from 'express' */
/** @import { Row } from './database' */

const zlib = require('node:zlib')
const contract = require('./contract.json')

const DECODERS = new Map([['gzip', zlib.unzipSync], ['deflate', zlib.unzipSync], ['br', zlib.brotliDecompressSync]])
const NEXT_COOKIE = /, (?=[^ ;,=]+=)/ // matches the comma between cookies, but not the one in Expires=Wed, 21 Oct

/** @type {(res: Response, name: string) => void} */
function sendProblem (res, name) {
  const { retry_after: seconds, ...problem } = contract.problems[/** @type {keyof typeof contract.problems} */ (name)]
  if (seconds) res.setHeader('Retry-After', seconds)
  res.statusCode = problem.status
  res.setHeader('Content-Type', 'application/problem+json')
  res.setHeader('Cache-Control', 'no-store')
  res.end(JSON.stringify({ type: contract.problem_base + problem.code, ...problem }))
}

/**
 * Returns the cookies for a replay: the stored ones, plus any that earlier middleware has set for this request. If both have the same
 * name, the stored cookie wins.
 * @type {(res: Response, stored: string) => string[]}
 */
function mergeCookies (res, stored) {
  const cookies = stored.split(NEXT_COOKIE)
  const names = new Set(cookies.map((cookie) => cookie.split('=', 1)[0]))
  return [res.getHeader('Set-Cookie') ?? []].flat().map(String).filter((cookie) => !names.has(cookie.split('=', 1)[0])).concat(cookies)
}

/** @type {(res: Response, outcome: Row | string) => void} */
function sendOutcome (res, row) {
  if (res.headersSent) return // for example, a timeout middleware has already responded
  if (typeof row === 'string') return sendProblem(res, row)
  if (row.outcome === 'other_schema') console.error(`payonce: ${contract.messages.other_schema}`)
  if (row.outcome !== 'replay') return sendProblem(res, row.outcome)
  /** @type {Record<string, string>} */
  const headers = JSON.parse(row.headers)
  const decode = DECODERS.get(headers['Content-Encoding'])
  let body = row.body
  if (decode && body.length > 0 && !res.req.acceptsEncodings(headers['Content-Encoding'])) {
    body = decode(body)
    delete headers['Content-Encoding']
  }
  for (const [name, value] of Object.entries(headers)) {
    if (/^set-cookie$/i.test(name)) res.setHeader(name, mergeCookies(res, value))
    else if (/^content-length$/i.test(name)) res.setHeader(name, body.length)
    else if (!name.startsWith('Access-Control-') || !res.hasHeader(name)) res.setHeader(name, value)
  }
  res.statusCode = row.status
  res.setHeader('Idempotency-Replayed', 'true')
  res.end(body)
}

module.exports = { sendOutcome }
