'use strict'
// Buffers a response until the guard has stored it. To its sender, the response appears to have been sent.
/** @import { Response } from 'express' */
/** @import { Outlet } from './exit' */
/** @typedef {{ status: number, message: string, headers: Map<string, string | number | string[]> }} Head */
/** @typedef {Head & { body: Buffer }} Captured */

const { keepOpen } = require('./socket')

/** How many milliseconds middleware such as compression gets to end a response whose socket is to be closed. */
const GRACE = 10000

/** @type {(res: Response & { getRawHeaderNames?: () => string[] }) => Head} */
function readHead (res) {
  const names = res.getRawHeaderNames?.() ?? res.getHeaderNames()
  return { status: res.statusCode, message: res.statusMessage, headers: new Map(names.map((name) => [name, res.getHeader(name) ?? ''])) }
}

/** @type {(res: Response, headers: Head['headers']) => boolean} */
const hasHeaders = (res, headers) => res.getHeaderNames().length === headers.size && [...headers].every(([name, value]) => res.getHeader(name) === value)

/**
 * Applies writeHead's headers: an object, a flat list or a list of pairs.
 * @type {(res: Response, headers: any) => void}
 */
function applyHeaders (res, headers) {
  const list = !Array.isArray(headers) ? Object.entries(headers).flat() : Array.isArray(headers[0]) ? headers.flat() : headers
  for (let i = 0; i < list.length; i += 2) res.removeHeader(list[i])
  for (let i = 0; i < list.length; i += 2) res.appendHeader(list[i], list[i + 1])
}

class Capture {
  #res
  #onEnd
  #outlet
  #original
  /** @type {Head | undefined} */
  #head
  /** @type {Buffer[]} */
  #parts = []
  #ended = false
  #aborted = false
  #closing = false
  /** @type {PromiseWithResolvers<Captured | null>} */
  #result = Promise.withResolvers()

  /**
   * @param {Response} res @param {() => void} onEnd Called synchronously when the response is complete.
   * @param {Outlet} outlet Where to hold the response. By default, it is held before any middleware gets it.
   */
  constructor (res, onEnd, outlet = res) {
    const { write, end, writeHead } = outlet
    this.#res = res
    this.#onEnd = onEnd
    this.#outlet = outlet
    this.#original = { write, end, writeHead, flushHeaders: res.flushHeaders, destroy: res.destroy }
    this.initialHead = readHead(res)
    this.response = this.#result.promise // resolves to null if the sender aborted the response
    this.releaseSocket = keepOpen(res.req, (error) => {
      // Express destroys the socket when a handler fails after sending its headers, so treat that as an aborted response.
      // But at the exit, a handler may have failed after its complete response, on which middleware is still working.
      if (error) return (this.#closing = false)
      const mayEnd = outlet !== res && Boolean(this.#head) && !this.#aborted
      if (mayEnd) setTimeout(() => this.abort(), GRACE).unref()
      else if (this.#head || outlet !== res) this.abort()
      return (this.#closing = this.#ended || mayEnd)
    })
    Object.defineProperties(res, {
      headersSent: { configurable: true, get: () => Boolean(this.#head) },
      writableEnded: { configurable: true, get: () => this.#ended }
    })
    outlet.writeHead = this.#writeHead.bind(this)
    outlet.write = this.#write.bind(this)
    outlet.end = this.#end.bind(this)
    res.flushHeaders = () => this.#write()
    res.destroy = () => this.abort()
  }

  /** @param {number} status @param {unknown[]} rest */
  #writeHead (status, ...rest) {
    if (this.#head) return this.#res
    this.#res.statusCode = status
    if (typeof rest[0] === 'string') this.#res.statusMessage = rest[0]
    if (rest.length > 0) applyHeaders(this.#res, rest.find((item) => item && typeof item === 'object') ?? {})
    this.#head = readHead(this.#res)
    return this.#res
  }

  /** @param {any[]} args */
  #write (...args) {
    const [chunk, encoding] = args.filter((argument) => typeof argument !== 'function')
    if (chunk && !this.#ended) this.#parts.push(Buffer.from(chunk, encoding))
    if (!this.#head) this.#res.writeHead(this.#res.statusCode) // call writeHead, so that the hooks of later middleware run
    if (typeof args.at(-1) === 'function') process.nextTick(args.at(-1))
    return true
  }

  /** @param {unknown[]} args */
  #end (...args) {
    this.#write(...args)
    this.#ended = true
    this.#onEnd()
    this.#result.resolve({ ...this.#head ?? readHead(this.#res), body: Buffer.concat(this.#parts) })
    return this.#res
  }

  /** Gives up on a response that has not ended. */
  abort () {
    this.#aborted = true
    this.#result.resolve(null)
    return this.#res
  }

  /**
   * Restores the original methods, applies the status and headers, and calls send. At an exit, the response itself gets
   * the outlet's methods too, so that middleware which has already seen it is not called again.
   * @param {Head} head @param {() => void} send
   */
  flush ({ status, message, headers }, send) {
    if (this.#outlet !== this.#res) Object.assign(this.#outlet, this.#original)
    const res = Object.assign(this.#res, this.#original)
    try {
      Reflect.deleteProperty(res, 'writableEnded')
      Reflect.deleteProperty(res, 'headersSent')
      if (!hasHeaders(res, headers)) {
        for (const name of res.getHeaderNames()) res.removeHeader(name)
        for (const [name, value] of headers) res.setHeader(name, value)
      }
      Object.assign(res, { statusCode: status, statusMessage: message })
      if (this.#closing) res.setHeader('Connection', 'close')
      send()
    } finally {
      if (this.#closing) { // release the socket later, because compression middleware may still be writing
        res.once('finish', this.releaseSocket)
        setTimeout(this.releaseSocket, GRACE).unref()
      } else {
        this.releaseSocket()
      }
    }
  }
}

module.exports = { Capture }
