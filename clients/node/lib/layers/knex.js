'use strict'
// Joins a Knex instance that uses pg.
/** @import { Source } from '../connection' */
/** @import { Layer } from '../transaction' */

const { findContext, outsideTransaction } = require('../transaction')
const { borrowClient, lendClient } = require('./client')
const { createLayer } = require('./pg')

/** @type {WeakMap<object, Source>} */
const sources = new WeakMap()
/** @type {WeakSet<object>} */
const lent = new WeakSet()

/**
 * Makes Knex use the running handler's transaction instead of another connection.
 * @param {any} dialect Knex's client object.
 */
function interceptPool (dialect) {
  const known = sources.get(dialect)
  if (known) return known
  const [acquireConnection, releaseConnection] = [dialect.acquireConnection.bind(dialect), dialect.releaseConnection.bind(dialect)]
  const acquire = () => outsideTransaction(acquireConnection)
  dialect.acquireConnection = async () => {
    const transaction = findContext(dialect)?.transaction
    if (!transaction) return acquireConnection()
    if (!transaction.isJoinable()) return transaction.admitLateCall().then(acquire)
    const client = await borrowClient(transaction)
    lent.add(client)
    return client
  }
  dialect.releaseConnection = async (/** @type {any} */ client) => lent.has(client) ? client.release() : releaseConnection(client)
  /** @type {Source} */
  const source = {
    acquire,
    release (client, broken) {
      if (broken) Object.assign(/** @type {any} */ (client), { __knex__disposed: true }).end().catch(() => {})
      releaseConnection(client)
    },
    isFull: () => dialect.pool?.numUsed() >= dialect.pool?.max,
    isClosed: () => !dialect.pool
  }
  sources.set(dialect, source)
  return source
}

/** @type {(knex: any) => Layer} */
const joinKnex = (knex) => createLayer(interceptPool(knex.client), knex.client, (transaction) => knex.transaction({ connection: lendClient(transaction, true) }))

module.exports = { joinKnex }
