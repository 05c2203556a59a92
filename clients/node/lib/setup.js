'use strict'
// Setup errors, and the state through which the testing module replaces the guard with a stand-in.
/** @import { ClaimedKeys } from './claimed' */
/** @import { Source } from './connection' */
/** @import { StandIn } from './testing' */

const contract = require('./contract.json')

const STAND_IN_HINT = "In a test without the database, call useStandIn() of 'payonce/testing' first"

/** @type {{ standIn?: StandIn, claimed?: ClaimedKeys, onClose?: (guard: object) => Promise<void> }} Set by testing.js and reset.js. */
const testing = {}

/** Extends TypeError, because the guard never retries after a TypeError. */
class SetupError extends TypeError {}

/** @type {(name: keyof typeof contract.messages, values: Record<string, unknown>) => SetupError} */
const describeSetup = (name, values) => new SetupError(contract.messages[name].replace(/\{(\w+)\}/g, (_, field) => String(values[field])))

/**
 * Returns a pool that rejects every request for a connection with this error.
 * @type {(error: unknown) => Source}
 */
const refuse = (error) => ({ acquire: () => Promise.reject(error), release () {}, isFull: () => false, isClosed: () => true })

/**
 * Returns a pool that always fails because the database is not PostgreSQL. It does not throw, so the application's other routes
 * keep working.
 * @type {(database: string) => Source}
 */
function refuseDatabase (database) {
  const error = describeSetup('not_postgresql', { database })
  if (!testing.standIn) console.error(`payonce: ${error.message}`)
  return refuse(error)
}

/** Returns a function that logs each message only once. */
function createWarner () {
  const logged = new Set()
  return (/** @type {string} */ message, place = '') => {
    if (!logged.has(message)) console.warn(`payonce: ${place}${message}`)
    logged.add(message)
  }
}

module.exports = { STAND_IN_HINT, SetupError, createWarner, describeSetup, refuse, refuseDatabase, testing }
