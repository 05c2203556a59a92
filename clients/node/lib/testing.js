'use strict'
// The testing module; testing-types.d.ts documents it.
/** @import * as api from './testing-types' */
/** @import { Layer } from './transaction' */

const { randomUUID } = require('node:crypto')
const { findLayer, findOtherDatabase } = require('./layers')
const { isFixture } = require('./layers/fixture')
const { isPool } = require('./layers/pg')
const { joinPortably } = require('./layers/portable')
const { findProvider, findTypeOrmPool, isDataSource } = require('./private')
const { bindReference } = require('./note')
const { reset } = require('./reset')
const { testing } = require('./setup')

const NO_TX = { query () { throw new Error('this stand-in claim has no transaction; pass tx to useStandIn or createClaim') } }

const inventKey = (/** @type {string} */ downstreamKey = randomUUID()) => ({
  scope: 'test', key: randomUUID(), downstreamKey, reference: bindReference(downstreamKey), firstAttemptAt: new Date()
})

/** @type {typeof api.createDoubt} */
const createDoubt = (values) => ({ ...inventKey(values.downstreamKey), response: null, ...values })

/** @type {typeof api.createClaim} */
const createClaim = (values) => /** @type {any} */ ({
  ...inventKey(values?.downstreamKey),
  recovered: false,
  tx: NO_TX,
  release () {},
  abandon () {},
  async hold () {},
  ...values
})

/**
 * Whether the client is real and not a mock. It checks the client's state, because a mock may have all of its methods.
 * @type {(client: any) => boolean}
 */
function isConnectable (client) {
  if (isDataSource(client)) return client.isInitialized && (client.options.type !== 'postgres' || isPool(findTypeOrmPool(client)))
  return typeof findProvider(client) === 'string' || typeof client?.client?.driverName === 'string' || [client, client?.$client].some(isPool) || isFixture(client)
}

/** Takes the place of the guard's SQL. It decides nothing, so every request runs its handler. */
class StandIn {
  #tx

  /** @param {unknown} tx */
  constructor (tx) {
    this.#tx = tx
  }

  /**
   * Returns the data layer whose transaction a handler runs in, or undefined if the test uses a mock or passes its own tx.
   * @param {unknown} client
   * @returns {Layer | undefined}
   */
  join (client) {
    if (this.#tx || !isConnectable(client)) return undefined
    return findOtherDatabase(client) ? joinPortably(client) : findLayer(client)?.(client)
  }

  /** @param {string} [key] @param {any} [client] The route's client. For a mocked DataSource, its manager becomes claim.tx. */
  createClaim (key = randomUUID(), client = undefined, scope = 'test') {
    const mock = Object(client) === client ? (typeof client.manager === 'object' && client.manager) || client : NO_TX
    return createClaim({ scope, key, tx: this.#tx ?? mock })
  }
}

/**
 * The active stand-ins. The most recent one applies, and they may be turned off in any order.
 * @type {Set<StandIn>}
 */
const active = new Set()

/** @type {typeof api.useStandIn} */
function useStandIn ({ tx } = {}) {
  const { NODE_ENV, NODE_TEST_CONTEXT, JEST_WORKER_ID, VITEST } = process.env
  if (NODE_ENV !== 'test' && !NODE_TEST_CONTEXT && !JEST_WORKER_ID && !VITEST) {
    throw new Error('the stand-in de-duplicates nothing, so it runs only in tests; in a test, set NODE_ENV=test')
  }
  const standIn = testing.standIn = new StandIn(tx)
  active.add(standIn)
  return () => {
    active.delete(standIn)
    testing.standIn = [...active].at(-1)
  }
}

module.exports = { StandIn, createClaim, createDoubt, reset, useStandIn }
