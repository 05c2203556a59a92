'use strict'
// The private members of Prisma and Knex that the package uses. Check them when either library has a new major version.

const TRANSACTION_MARKS = ['scope_context', 'id'].map((name) => Symbol.for(`prisma.client.transaction.${name}`))

/** @type {(prisma: any) => any} The Prisma client without extensions, from which all others inherit. */
const findBase = (prisma) => prisma._originalClient

/** @type {(value: any) => string | undefined} The kind of a Prisma client's database. */
const findProvider = (value) => value?._activeProvider

/** @type {(prisma: any) => any} The driver adapter's factory, with its `config`, `options` and `externalPool`. */
const findAdapter = (prisma) => prisma._engineConfig?.adapter

/** @type {(prisma: any) => { config?: import('pg').ClientConfig, pool?: unknown, schema?: string }} */
function readAdapter (prisma) {
  const { config, externalPool, options } = findAdapter(prisma) ?? {}
  return { config, pool: externalPool, schema: options?.schema }
}

/** @type {(prisma: any) => { isolationLevel?: string, timeout: number }} */
const readTransactionOptions = (prisma) => prisma._engineConfig.transactionOptions ?? {}

/** @type {(base: any) => boolean} */
const isSupportedPrisma = (base) =>
  typeof base?._request === 'function' && typeof base._createPrismaPromise === 'function'

/** @type {(value: any) => boolean} */
const isPrismaTransaction = (value) =>
  TRANSACTION_MARKS.some((mark) => ['object', 'string'].includes(typeof value?.[mark]))

/** @type {(tx: any) => Promise<any>} What Prisma passes with each call on an interactive transaction. */
const findDescriptor = (tx) => tx._createPrismaPromise(async (/** @type {unknown} */ found) => found)

/** The method of a Prisma client that every call goes through. */
const REQUEST = '_request'

/**
 * Whether the client uses Prisma's JavaScript query engine with a plain `@prisma/adapter-pg`, not a wrapper or a
 * subclass of it.
 * @param {any} base
 */
function usesPg (base) {
  const factory = findAdapter(base)
  return base._engine?.name === 'ClientEngine' && factory?.adapterName === '@prisma/adapter-pg' &&
    'externalPool' in factory && !Object.hasOwn(factory, 'connect') &&
    Object.getPrototypeOf(Object.getPrototypeOf(factory)) === Object.prototype
}

/**
 * Returns the prototype of a client's connected adapter, whose class Prisma does not export.
 * @param {any} base
 */
async function findAdapterPrototype (base) {
  const spare = await Object.create(findAdapter(base), { externalPool: { value: null } }).connect()
  await spare.dispose()
  return Object.getPrototypeOf(spare)
}

/** @type {(adapter: any) => import('pg').Pool} */
const findAdapterPool = (adapter) => adapter.client

/** @type {(client: any) => any} Keeps Knex from handing a connection out again. */
const markDisposed = (client) => Object.assign(client, { __knex__disposed: true })

module.exports = {
  REQUEST, findAdapterPool, findAdapterPrototype, findBase, findDescriptor, findProvider, isPrismaTransaction,
  isSupportedPrisma, markDisposed, readAdapter, readTransactionOptions, usesPg
}
