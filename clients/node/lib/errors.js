'use strict'
// The public error classes; types.d.ts documents them.
/** @typedef {{ downstreamKey: string, firstAttemptAt: Date }} Trace */

/** @type {(trace?: Trace) => string} */
const cite = (trace) => trace?.downstreamKey ? ` (downstream key ${trace.downstreamKey})` : ''

class LeaseLostError extends Error {}

class RunError extends Error {
  name = 'RunError'
}

class InProgressError extends RunError {
  name = 'InProgressError'

  /** @param {number} retryAfter */
  constructor (retryAfter) {
    super('another attempt with this key is running; retry later')
    this.retryAfter = retryAfter
  }
}

class UnavailableError extends RunError {
  name = 'UnavailableError'

  /** @param {number} retryAfter @param {ErrorOptions} [options] */
  constructor (retryAfter, options) {
    super(`the database did not confirm the claim or the result; retry later${options?.cause ? ` (${options.cause})` : ''}`, options)
    this.retryAfter = retryAfter
  }
}

class InDoubtError extends RunError {
  name = 'InDoubtError'

  /** @param {Trace} [trace] */
  constructor (trace) {
    const problem = 'an attempt with this key did not finish, and may have done the work'
    super(`${problem}; check before you repeat it${cite(trace)}`)
    this.downstreamKey = trace?.downstreamKey
    this.firstAttemptAt = trace?.firstAttemptAt
  }
}

class MismatchError extends RunError {
  name = 'MismatchError'

  /** @param {Trace} [trace] Given if the key is in doubt. */
  constructor (message = 'this key was used with other arguments', trace = undefined) {
    super(trace?.downstreamKey ? `${message}, and that attempt may have done the work${cite(trace)}` : message)
    this.inDoubt = Boolean(trace?.downstreamKey)
    this.downstreamKey = trace?.downstreamKey
    this.firstAttemptAt = trace?.firstAttemptAt
  }
}

class ResultNotStoredError extends RunError {
  name = 'ResultNotStoredError'

  /** @param {ErrorOptions} [options] */
  constructor (message = 'the work is done, but its result was too large or was not JSON', options = undefined) {
    super(message, options)
  }
}

module.exports = { InDoubtError, InProgressError, LeaseLostError, MismatchError, ResultNotStoredError, RunError, UnavailableError }
