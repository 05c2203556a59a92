'use strict'
// Follows a Fastify handler. The guard gets only Node's own request and response, but Fastify publishes its reply.
/** @import { Progress } from './route' */

const { subscribeOnce } = require('./channel')

/** The key under which a guarded response keeps its Progress. */
const PROGRESS = Symbol.for('payonce.progress')

/** @type {(reply: any) => void} */
function noteFailure ({ raw }) {
  if (raw[PROGRESS] && !raw.headersSent) raw[PROGRESS].failed = true
}

subscribeOnce('tracing:fastify.request.handler:start', ({ reply }) => {
  /** @type {Progress | undefined} */
  const progress = reply.raw[PROGRESS]
  if (!progress) return
  progress.isRouted = true
  const { send } = reply
  // The onSend hooks run after this call, and may change the status.
  reply.send = (/** @type {unknown} */ payload) => {
    if (payload instanceof Error) noteFailure(reply)
    const isResponse = Object.prototype.toString.call(payload) === '[object Response]'
    if (!progress.failed && progress.status === undefined) {
      progress.status = isResponse ? /** @type {Response} */ (payload).status : reply.statusCode
      progress.location = isResponse ? undefined : reply.getHeader('location')
    }
    return send.call(reply, payload)
  }
})
subscribeOnce('tracing:fastify.request.handler:error', ({ reply }) => noteFailure(reply))

module.exports = { PROGRESS }
