'use strict'
// Recognizes the data layers by their shape, so that none of them is a dependency.
/** @import { ReadSettings } from '../pool' */
/** @import { Layer } from '../transaction' */

const { joinKnex } = require('./knex')
const { joinDrizzle, joinPool } = require('./pg')
const { joinPrisma } = require('./prisma')

/** @type {(value: any) => boolean} */
const isPool = (value) => typeof value?.totalCount === 'number' && typeof value.connect === 'function'

/** @type {(value: any) => ((client: any) => Layer) | undefined} */
function findLayer (value) {
  if (typeof value?.$queryRawUnsafe === 'function') return joinPrisma
  if (value?.client?.driverName === 'pg' && !value.isTransaction) return joinKnex
  if (isPool(value?.$client)) return joinDrizzle
  return isPool(value) ? joinPool : undefined
}

/**
 * Prepares the application's client for the guard's transactions.
 * @param {unknown} client
 */
function joinClient (client) {
  const join = findLayer(client)
  if (!join) throw new TypeError('transaction must be true, a pg.Pool, a Prisma client, or Knex or Drizzle on a pool of pg')
  return join(client)
}

/**
 * Returns a function that reads the client's current connection settings.
 * @type {(client: any) => ReadSettings}
 */
function followSettings (client) {
  const join = findLayer(client)
  if (join === joinPool || join === joinDrizzle) return () => (client.$client ?? client).options
  if (join === joinPrisma && client._engineConfig?.adapter?.config) return () => client._engineConfig.adapter.config
  if (join === joinKnex) {
    const dialect = client.client
    const shared = dialect.config.connectionPool
    return shared ? followSettings(shared) : () => dialect.connectionConfigProvider?.() ?? dialect.connectionSettings
  }
  throw new TypeError('settingsFrom must be a pg.Pool, or Prisma, Knex or Drizzle on a pool of pg')
}

/**
 * Runs a statement that returns the column ok in a transaction of any data layer.
 * @type {(tx: any, statement: string, values: unknown[]) => Promise<boolean>}
 */
async function checkInTransaction (tx, statement, values) {
  // PostgreSQL rejects this outside a transaction, where a key would commit without its work.
  const probe = 'SAVEPOINT payonce; RELEASE payonce'
  if (typeof tx?.$queryRawUnsafe === 'function') {
    await tx.$executeRawUnsafe(probe)
    return (await tx.$queryRawUnsafe(statement, ...values))[0].ok
  }
  const client = typeof tx?.query === 'function' ? tx : tx?.session?.client // Drizzle's query is an object
  /** @type {(text: string, values: unknown[]) => Promise<any>} */
  const run = (text, values) => tx.raw ? tx.raw(text.replace(/\$\d+/g, '?'), values) : client.query(text, values)
  if (!tx?.raw && typeof client?.query !== 'function') throw new TypeError('expected a transaction of pg, Knex, Prisma, or Drizzle on pg')
  await run(probe, [])
  return (await run(statement, values)).rows[0].ok
}

module.exports = { checkInTransaction, findLayer, followSettings, joinClient }
