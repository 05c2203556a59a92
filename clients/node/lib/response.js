'use strict'
// Replays and problem responses.
/** @import { Response } from 'express' */
/** @import { Row } from './database' */

const zlib = require('node:zlib')
const contract = require('./contract.json')

const DECODERS = new Map([['gzip', zlib.unzipSync], ['deflate', zlib.unzipSync], ['br', zlib.brotliDecompressSync]])

/** @type {(res: Response, name: string) => void} */
function sendProblem (res, name) {
  const { retry_after: seconds, ...problem } = contract.problems[/** @type {keyof typeof contract.problems} */ (name)]
  if (seconds) res.setHeader('Retry-After', seconds)
  res.statusCode = problem.status
  res.setHeader('Content-Type', 'application/problem+json')
  res.setHeader('Cache-Control', 'no-store')
  res.end(JSON.stringify({ type: contract.problem_base + problem.code, ...problem }))
}

/** @type {(res: Response, outcome: Row | string) => void} */
function sendOutcome (res, row) {
  if (res.headersSent) return // by a timeout middleware, for example
  if (typeof row === 'string') return sendProblem(res, row)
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
    if (!name.startsWith('Access-Control-') || !res.hasHeader(name)) res.setHeader(name, value)
  }
  res.statusCode = row.status
  res.setHeader('Idempotency-Replayed', 'true')
  res.end(body)
}

module.exports = { sendOutcome }
