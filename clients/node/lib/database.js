'use strict'
// The guard's statements and its own connections.
/** @import { Statement } from './batch' */
/** @import { Source } from './connection' */
/** @typedef {keyof typeof contract.statements} Name */
/**
 * @typedef {{ outcome: string, status: number, headers: string, body: Buffer,
 *   fence: string, ticket: string, confirm: boolean, recovered: boolean, downstream_key: string, check_first: boolean }} Row
 */

const { nameStatement } = require('./batch')
const { CLAIM_TIMEOUT, commitCall } = require('./connection')
const contract = require('./contract.json')
const { renameSchema } = require('./sql')

/** @type {(outcome: string) => Row} */
const describeOutcome = (outcome) => /** @type {Row} */ ({ outcome })

class Database {
  /** @param {Source} source @param {number} claimTimeout In milliseconds. */
  constructor (source, schema = 'guard', claimTimeout = CLAIM_TIMEOUT) {
    this.source = source
    this.schema = schema
    this.claimTimeout = claimTimeout
    this.statements = /** @type {Record<Name, Statement>} */ (Object.fromEntries(
      Object.entries(contract.statements).map(([name, text]) => [name, nameStatement(renameSchema(text, schema))])))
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
    return commitCall(this.source, this.bind(name, values), timeout, { onSend })
  }

  /** @param {Name} name @param {unknown[]} values @param {number} timeout */
  async tryCall (name, values, timeout) {
    await this.call(name, values, timeout).catch((error) => console.warn(`payonce: ${name} failed for an idempotency key:`, error.message))
  }
}

module.exports = { Database, describeOutcome }
