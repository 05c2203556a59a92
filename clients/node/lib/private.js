'use strict'
// The private members of Prisma, Knex, Drizzle, TypeORM, NestJS and pg that the package uses. Each is checked before
// a route's handler first runs, or the package works without it. test/renamed.test.js renames each of them.
/** @import { ClientConfig, Pool, PoolClient } from 'pg' */
/**
 * A statement as it is sent. It has no text if the connection has already prepared it.
 * @typedef {{ name: string, text?: string, values?: (Buffer | string | null)[] }} EncodedStep
 */
/**
 * @typedef {{ encode: () => EncodedStep[], onColumns: (columns: import('./batch').Columns) => void,
 *   onRow: (fields: (string | null)[]) => void, onSuccess: () => void }} Batch
 */

const { describeUnsupported, requireMembers } = require('./unsupported')

const PRISMA = '@prisma/client'
const TRANSACTION_MARKS = ['scope_context', 'id'].map((name) => Symbol.for(`prisma.client.transaction.${name}`))

const QUERY_METHODS = [
  'submit', 'handleRowDescription', 'handleDataRow', 'handleCommandComplete', 'handleError', 'handleReadyForQuery'
]
const WIRE_MEMBERS = ['stream', 'close', 'parse', 'bind', 'describe', 'execute', 'sync']

/** @type {WeakSet<object>} The Prisma clients and the pg clients that have every member. */
const checked = new WeakSet()

/** The keys under which the decorators of NestJS and `@nestjs/swagger` keep a route's metadata. */
const NEST_KEYS = {
  method: 'method',
  arguments: '__routeArguments__',
  responseArgument: /^[12]:/, // among the arguments, the key of @Res() or @Next()
  passthrough: '__responsePassthrough__',
  redirect: '__redirect__',
  extensions: 'swagger/apiExtension',
  parameters: 'swagger/apiParameters'
}

/** @type {(prisma: any) => any} The Prisma client without extensions, from which all others inherit. */
const findBase = (prisma) => prisma._originalClient

/** @type {(value: any) => string | undefined} The kind of a Prisma client's database. */
const findProvider = (value) => value?._activeProvider

/** @type {(prisma: any) => any} The driver adapter's factory, with its `config`, `options` and `externalPool`. */
const findAdapter = (prisma) => prisma._engineConfig?.adapter

/** @type {(prisma: any) => { config?: ClientConfig, pool?: unknown, schema?: string }} */
function readAdapter (prisma) {
  const { config, externalPool, options } = findAdapter(prisma) ?? {}
  return { config, pool: externalPool, schema: options?.schema }
}

/** @type {(prisma: any) => { isolationLevel?: string, timeout: number }} */
const readTransactionOptions = (prisma) => prisma._engineConfig.transactionOptions ?? {}

/** @param {any} prisma */
function checkPrisma (prisma) {
  requireMembers(PRISMA, prisma, ['_originalClient'])
  const base = findBase(prisma)
  if (checked.has(base)) return
  requireMembers(PRISMA, base, [REQUEST, '_createPrismaPromise', '_engineConfig'])
  requireMembers(PRISMA, base._engineConfig, ['transactionOptions'])
  // Build a call without sending it. Under other names, its parameters would take it out of the transaction.
  /** @type {unknown} */
  let call
  Object.getPrototypeOf(base).$queryRawUnsafe?.call(Object.create(base, {
    _createPrismaPromise: { value: (/** @type {Function} */ send) => send({}) },
    [REQUEST]: { value: (/** @type {unknown} */ params) => { call = params } }
  }), '')
  if (call) requireMembers(PRISMA, call, ['transaction', 'args'])
  checked.add(base)
}

/** @type {(member: string) => Error} */
const describeUnsupportedPrisma = (member) => describeUnsupported(PRISMA, member)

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

/** @type {(adapter: any) => Pool} */
const findAdapterPool = (adapter) => adapter.client

/** @param {any} knex */
function checkKnex (knex) {
  requireMembers('knex', knex, ['context'])
  requireMembers('knex', knex.client, ['driverName', 'config', 'acquireConnection', 'releaseConnection', 'destroy'])
}

/** @type {(client: any) => any} Keeps Knex from handing a connection out again. */
const markDisposed = (client) => Object.assign(client, { __knex__disposed: true })

/** @type {(value: any) => any} The pg client or pool behind a Drizzle transaction or database. */
const findDrizzleClient = (value) => value?.session?.client

/** @type {(value: any) => boolean} */
const isDataSource = (value) =>
  typeof value?.createQueryRunner === 'function' && typeof value.options?.type === 'string'

/** @type {(dataSource: any) => Pool | undefined} TypeORM's pool for the primary database, once it is initialized. */
const findTypeOrmPool = (dataSource) => dataSource.driver.master

/** @param {any} dataSource */
function checkTypeOrm ({ driver, isInitialized }) {
  if (isInitialized && !('master' in driver)) throw describeUnsupported('typeorm', 'master')
  requireMembers('typeorm', driver, ['obtainMasterConnection', 'obtainSlaveConnection', 'createQueryRunner'])
}

/** @type {WeakSet<object>} */
const redirected = new WeakSet()

/**
 * Makes TypeORM connect to the primary instead of a replica whenever needsPrimary says so.
 * @type {(dataSource: any, needsPrimary: (pool: Pool) => unknown) => void}
 */
function redirectReplicas ({ driver }, needsPrimary) {
  if (redirected.has(driver)) return
  redirected.add(driver)
  const { obtainSlaveConnection } = driver
  driver.obtainSlaveConnection = () =>
    driver.master && needsPrimary(driver.master) ? driver.obtainMasterConnection() : obtainSlaveConnection.call(driver)
}

/**
 * Returns an EntityManager on a client. It considers itself to be in a transaction, as pessimistic locks require.
 * @type {(dataSource: any, client: PoolClient) => unknown}
 */
function createManager (dataSource, client) {
  const runner = dataSource.driver.createQueryRunner('master')
  const manager = dataSource.createEntityManager(runner)
  requireMembers('typeorm', runner, ['transactionDepth'])
  Object.assign(runner, { manager, connect: async () => client, isTransactionActive: true, transactionDepth: 1 })
  return manager
}

/** @type {(client: any) => number} The process ID that the server or a pooler gave a pg client. */
const readProcessId = (client) => client.processID

/** @type {(client: any) => ClientConfig} The settings with which a pg client has connected. */
const readClientSettings = (client) => client?.connectionParameters

/**
 * Returns a function that gives a pg client's last transaction status. Older versions of pg do not keep it.
 * @type {(client: any) => () => string | undefined}
 */
function watchStatus (client) {
  if (client.getTransactionStatus) return () => client.getTransactionStatus()
  /** @type {string | undefined} */
  let status
  client.connection?.on('readyForQuery', (/** @type {{ status: string }} */ message) => { status = message.status })
  return () => status
}

/** @type {(submittable: any) => string | undefined} The SQL of a pg cursor or stream. */
const readStreamText = (submittable) => submittable.text ?? submittable.cursor?.text

/** @type {(submittable: any, error: unknown) => void} Reports an error to a pg cursor or stream that was never sent. */
const failStream = (submittable, error) =>
  submittable.handleError(error, { sync () {}, close () {}, flush () {}, once () {}, removeListener () {} })

/** @type {(client: any) => boolean} Whether createBatchQuery works. pg-native does not expose the protocol. */
function hasProtocol (client) {
  if (checked.has(client)) return true
  const query = client.constructor.Query && new client.constructor.Query('')
  const isComplete = query && 'callback' in query && QUERY_METHODS.every((name) => query[name]) &&
    WIRE_MEMBERS.every((name) => client.connection?.[name])
  if (isComplete) checked.add(client)
  return Boolean(isComplete)
}

/** @param {any} wire The connection that pg passes to a custom query. @param {EncodedStep[]} steps */
function writeSteps (wire, steps) {
  wire.stream.cork?.()
  for (const { name, text, values } of steps) {
    if (text) {
      if (name) wire.close({ type: 'S', name }) // an earlier batch may have prepared this name and then failed
      wire.parse({ name, text })
    }
    wire.bind({ statement: name, values })
    if (values && text) wire.describe({ type: 'P' })
    wire.execute()
  }
  wire.sync()
  wire.stream.uncork?.()
}

/**
 * Returns a query that sends several statements. It has pg's Query class, because pg's pipeline mode accepts no other.
 * The methods are assigned to the instance, so that they survive if a wrapper makes a shallow copy of the query.
 * @type {(client: any, text: string, batch: Batch) => any}
 */
const createBatchQuery = (client, text, batch) => Object.assign(new client.constructor.Query(text), {
  name: '',
  submit: (/** @type {unknown} */ wire) => writeSteps(wire, batch.encode()),
  handleRowDescription: (/** @type {any} */ { fields }) => batch.onColumns(fields),
  handleDataRow: (/** @type {any} */ { fields }) => batch.onRow(fields),
  handleCommandComplete () {},
  /** @this {any} */
  handleError (/** @type {unknown} */ error) { this.callback(error) },
  /** @this {any} */
  handleReadyForQuery () {
    batch.onSuccess()
    this.callback(null, { rows: [], fields: [] })
  }
})

module.exports = {
  NEST_KEYS, REQUEST, checkKnex, checkPrisma, checkTypeOrm, createBatchQuery, createManager, describeUnsupportedPrisma,
  failStream, findAdapterPool, findAdapterPrototype, findBase, findDescriptor, findDrizzleClient, findProvider,
  findTypeOrmPool, hasProtocol, isDataSource, isPrismaTransaction, markDisposed, readAdapter, readClientSettings,
  readProcessId, readStreamText, readTransactionOptions, redirectReplicas, usesPg, watchStatus
}
