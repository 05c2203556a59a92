'use strict'
// Takes a handler's response to its client. The response is held twice: where the guard is, which gives the bytes to
// store, and for a success also at the application's exit, which shows whether middleware has let it pass.
/** @import { Response } from 'express' */
/** @import { Captured } from './capture' */
/** @import { Progress } from './route' */
/** @typedef {{ status: number, location?: unknown }} Ending */

const { Capture } = require('./capture')
const { findExit, isWrapped } = require('./exit')
const { sendBody } = require('./response')

/** @type {(status: number) => boolean} */
const isRedirect = (status) => status >= 300 && status < 400

/**
 * Whether a successful response still reports that success. A redirect to another place does not.
 * @type {(before: Ending, after: Ending) => boolean}
 */
const isKept = (before, after) => isRedirect(after.status)
  ? isRedirect(before.status) && (before.location === undefined || String(before.location) === String(after.location))
  : after.status < 300 || after.status === before.status

/** @type {(response: Captured) => Ending} */
const readEnding = ({ status, headers }) =>
  ({ status, location: isRedirect(status) ? [...headers].find(([name]) => /^location$/i.test(name))?.[1] : undefined })

/**
 * Whether the guard will see the response leave. Without an exit, it does only if no middleware can delay the response.
 * @type {(res: Response) => boolean}
 */
const canSeeExit = (res) => findExit(res) !== undefined || !isWrapped(res, 'end')

class Delivery {
  /** True if middleware broke the response, so that the guard must send its own. */
  isBroken = false
  #res
  #exit
  #mustPassOut
  #inner
  /** @type {Capture | undefined} */
  #outer
  /** @type {Captured | null} The response where it is now held. */
  #held = null

  /** @param {Response} res @param {() => void} onEnd Called synchronously when the handler's response is complete. */
  constructor (res, onEnd) {
    this.#res = res
    this.#exit = findExit(res)
    this.#mustPassOut = isWrapped(res, 'end') || isWrapped(res, 'writeHead')
    this.#inner = new Capture(res, onEnd)
  }

  get #holder () {
    return this.#outer ?? this.#inner
  }

  /** Waits for the handler's response. Returns null if the handler aborted it. */
  async receive () {
    return (this.#held = await this.#inner.response)
  }

  /** Whether the handler's response has already passed storeResponses, because that comes after the guard. */
  get #hasLeft () {
    return findExit(this.#res) !== this.#exit
  }

  /**
   * Whether the handler gave a success, and a hook, an interceptor or a wrapper replaced it before the guard got it.
   * @param {Progress} progress
   */
  wasReplaced ({ status = 500, location }) {
    return status < 400 && !this.#hasLeft && !(this.#held && isKept({ status, location }, readEnding(this.#held)))
  }

  /**
   * Sends a success through the middleware up to the exit, and holds it there. Returns whether it is still a success.
   * @param {Progress} progress
   */
  async passOut (progress) {
    const [res, exit, success] = [this.#res, this.#exit, this.#held]
    if (!exit || !success || !this.#mustPassOut || this.#hasLeft) return true
    const given = readEnding(success)
    let isFailing = false
    try {
      this.#inner.flush(success, () => {
        const onEnd = () => {
          isFailing = progress.failed || !isKept(given, { status: res.statusCode, location: res.getHeader('location') })
        }
        this.#outer = new Capture(res, onEnd, exit.outlet)
        res.end(success.body)
      })
    } catch (error) {
      console.error("payonce: middleware failed on a handler's response:", String(error))
      this.isBroken = true
      return false
    }
    const left = this.#held = await this.#outer?.response ?? null
    if (!left || !isKept(given, readEnding(left))) return false
    // Middleware may report its failure after the head was written, and the client must not get that head's success.
    this.isBroken = isFailing && !progress.failed
    return !isFailing
  }

  /** Gives up on a response that has not ended. */
  abort () {
    this.#holder.abort()
  }

  /** Stops hiding a disconnect from the handler, or gives up on middleware that holds its success. */
  stopWaiting () {
    if (this.#outer) this.#outer.abort()
    else this.#inner.releaseSocket()
  }

  /** Sends the held response, or closes the connection if there is none. */
  send () {
    const held = this.#held
    if (held) this.#holder.flush(held, () => sendBody(this.#res, held.body))
    else this.replace(() => this.#res.destroy())
  }

  /**
   * Sends another response, with the headers that were set before the handler ran.
   * @param {() => void} send
   */
  replace (send) {
    this.#holder.flush(this.#inner.initialHead, send)
  }
}

module.exports = { Delivery, canSeeExit }
