'use strict'
// The guard's statements and its own connections.
/** @import { Pool } from 'pg' */
/** @import { Statement } from './batch' */
/** @typedef {keyof typeof contract.statements} Name */
/**
 * @typedef {{ outcome: string, status: number, headers: string, body: Buffer,
 *   fence: string, ticket: string, confirm: boolean, recovered: boolean, downstream_key: string, check_first: boolean }} Row
 */

const { nameStatement } = require('./batch')
const { commitCall, describePool } = require('./connection')
const contract = require('./contract.json')
const { renameSchema } = require('./sql')
const { outsideTransaction } = require('./transaction')

/** @type {(outcome: string) => Row} */
const describeOutcome = (outcome) => /** @type {Row} */ ({ outcome })

class Database {
  /** @param {Pool} pool @param {string} [schema] */
  constructor (pool, schema) {
    if (typeof pool?.totalCount !== 'number') {
      throw new TypeError("the guard needs a pg.Pool: a claim in a request's own transaction would be lost in a crash")
    }
    this.pool = pool
    this.source = describePool(pool, () => outsideTransaction(() => pool.connect()))
    this.statements = /** @type {Record<Name, Statement>} */ (Object.fromEntries(
      Object.entries(contract.statements).map(([name, text]) => [name, nameStatement(renameSchema(text, schema))])))
    // Without a listener, a database restart ends the process.
    if (!pool.listenerCount('error')) pool.on('error', (error) => console.warn('payonce: lost an idle connection:', error.message))
  }

  /** @param {Name} name @param {unknown[]} values */
  bind (name, values) {
    const statement = this.statements[name]
    return { name: statement.name, text: statement.text, values }
  }

  /**
   * Runs and commits one statement.
   * @param {Name} name @param {unknown[]} values @param {number} timeout
   * @returns {Promise<Row>}
   */
  call (name, values, timeout, onSend = () => {}) {
    return commitCall(this.source, this.bind(name, values), timeout, onSend)
  }

  /** @param {Name} name @param {unknown[]} values @param {number} timeout */
  async tryCall (name, values, timeout) {
    await this.call(name, values, timeout).catch((error) => console.warn(`payonce: ${name} failed for an idempotency key:`, error.message))
  }
}

module.exports = { Database, describeOutcome }
