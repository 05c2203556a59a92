'use strict'
// Supports tests that pass an open transaction (a "fixture") in place of the application's client, and roll it back afterwards. The
// handler's statements already run in that transaction, so the guard only adds a savepoint and its own calls.
/** @import { Source } from '../connection' */
/** @import { Layer } from '../transaction' */

const { EventEmitter } = require('node:events')
const { Transaction } = require('../transaction')
const { createLayer } = require('./pg')
const { findDrizzleClient, findProvider, isPrismaTransaction, readAdapter, readClientSettings } = require('../private')
const { isUnderTest } = require('./session')

/** Makes one of Prisma's interactive transactions look like a pg client. */
class PrismaConnection extends EventEmitter {
  #tx

  /** @param {any} tx */
  constructor (tx) {
    super()
    this.#tx = tx
  }

  /** @param {string | { text: string, values?: unknown[] }} config @param {unknown[]} [parameters] */
  async query (config, parameters) {
    const { text, values = [] } = typeof config === 'string' ? { text: config, values: parameters } : config
    const rows = await this.#tx.$queryRawUnsafe(text, ...values).catch((/** @type {any} */ error) => {
      throw Object.assign(error, { severity: 'ERROR', code: error.meta?.driverAdapterError?.cause?.originalCode ?? error.meta?.code })
    })
    return { rows: rows.map((/** @type {any} */ row) => row.body ? { ...row, body: Buffer.from(row.body) } : row) }
  }
}

/** @type {(value: any) => (() => Promise<any>) | undefined} */
function findConnection (value) {
  if (value?.isTransaction === true && value.client?.driverName === 'pg') return () => value.client.acquireConnection()
  if (isPrismaTransaction(value) && findProvider(value) === 'postgresql') return async () => new PrismaConnection(value)
  const client = findDrizzleClient(value) ?? value
  return typeof readClientSettings(client)?.port === 'number' ? async () => client : undefined
}

/** @type {(value: unknown) => boolean} */
const isSingleConnection = (value) => findConnection(value) !== undefined

/**
 * A single connection is accepted only in a test, because real requests must not share a connection.
 * @type {(value: unknown) => boolean}
 */
const isFixture = (value) => isUnderTest() && isSingleConnection(value)

/** @type {(value: any) => Layer} */
function joinFixture (value) {
  const acquire = /** @type {Source['acquire']} */ (findConnection(value))
  return {
    ...createLayer({ acquire, release () {}, isFull: () => false, isClosed: () => true, isShared: () => true }),
    findSchema: () => readAdapter(value).schema,
    join: async (session) => Object.assign(new Transaction(session, null), { tx: value, used: true })
  }
}

module.exports = { isFixture, isSingleConnection, joinFixture }
