'use strict'
// The testing module; testing-types.d.ts documents it.
/** @import * as api from './testing-types' */
/** @import { Layer } from './transaction' */

const { randomUUID } = require('node:crypto')
const { Guard } = require('./guard')
const { findLayer, findOtherDatabase } = require('./layers')
const { isFixture } = require('./layers/fixture')
const { isPool } = require('./layers/pg')
const { joinPortably } = require('./layers/portable')
const { isDataSource } = require('./layers/typeorm')
const { testing } = require('./setup')

const NO_TX = { query () { throw new Error('this stand-in claim has no transaction; pass tx to useStandIn or createClaim') } }

/** @type {typeof api.createClaim} */
const createClaim = (values) => /** @type {any} */ ({
  key: randomUUID(),
  downstreamKey: randomUUID(),
  recovered: false,
  tx: NO_TX,
  release () {},
  abandon () {},
  async hold () {},
  ...values
})

/**
 * A mock may have every method of a client, but it does not have the client's state.
 * @type {(client: any) => boolean}
 */
function isConnectable (client) {
  if (isDataSource(client)) return client.isInitialized && (client.options.type !== 'postgres' || isPool(client.driver.master))
  return typeof client?._activeProvider === 'string' || typeof client?.client?.driverName === 'string' || [client, client?.$client].some(isPool) || isFixture(client)
}

/** Takes the place of the guard's SQL. It decides nothing, so every request runs its handler. */
class StandIn {
  #tx

  /** @param {unknown} tx */
  constructor (tx) {
    this.#tx = tx
  }

  /**
   * Returns the data layer in whose transaction a handler runs, unless the test has none.
   * @param {unknown} client
   * @returns {Layer | undefined}
   */
  join (client) {
    if (this.#tx || !isConnectable(client)) return undefined
    return findOtherDatabase(client) ? joinPortably(client) : findLayer(client)?.(client)
  }

  /** @param {string} [key] @param {any} [client] The route's client. The mock of a DataSource has its manager as the transaction. */
  createClaim (key = randomUUID(), client = undefined) {
    const mock = Object(client) === client ? (typeof client.manager === 'object' && client.manager) || client : NO_TX
    return createClaim({ key, tx: this.#tx ?? mock })
  }
}

/** @type {typeof api.useStandIn} */
function useStandIn ({ tx } = {}) {
  const previous = testing.standIn
  if (!previous && process.env.NODE_ENV !== 'test' && !process.env.NODE_TEST_CONTEXT) console.warn('payonce: the stand-in is on, so duplicates run their handlers again')
  testing.standIn = new StandIn(tx)
  return () => { testing.standIn = previous }
}

/** @type {typeof api.reset} */
async function reset (guard) {
  if (!(guard instanceof Guard)) throw new TypeError('reset needs the Guard; in NestJS, pass app.get(Guard)')
  await Guard.reset(guard)
}

module.exports = { StandIn, createClaim, reset, useStandIn }
