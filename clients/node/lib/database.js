'use strict'
// Holds the guard's SQL statements for one schema, and runs them on the guard's own pool.
/** @import { Statement, Step } from './batch' */
/** @import { OnSend, Source } from './connection' */
/** @typedef {keyof typeof contract.statements} Name */
/**
 * @typedef {{ outcome: string, status: number, headers: string, body: Buffer,
 *   fence: string, ticket: string, schema?: string, name: string, recovered: boolean, downstream_key: string, check_first: boolean,
 *   first_attempt_at: number, in_doubt: boolean, scope: string, key: string, note?: string, version: number,
 *   remark?: '' | 'contradicted' | 'job_unpaid', cause?: unknown }} Row
 */

const { nameStatement } = require('./batch')
const { CLAIM_TIMEOUT, commitCall } = require('./connection')
const contract = require('./contract.json')
const { renameSchema } = require('./sql')
const { Waiters } = require('./wait')

/** @type {(outcome: string, cause?: unknown) => Row} */
const describeOutcome = (outcome, cause) => /** @type {Row} */ ({ outcome, cause })

class Database {
  /** @param {Source} source @param {number} claimTimeout In milliseconds. @param {number} [maxWaiters] */
  constructor (source, schema = 'guard', claimTimeout = CLAIM_TIMEOUT, maxWaiters = undefined) {
    this.source = source
    this.schema = schema
    this.claimTimeout = claimTimeout
    this.waiters = new Waiters(maxWaiters)
    this.statements = /** @type {Record<Name, Statement>} */ (Object.fromEntries(
      Object.entries(contract.statements).map(([name, text]) => [name, nameStatement(renameSchema(text, schema))])))
  }

  /** @param {Name} name @param {unknown[]} values */
  bind (name, values) {
    const statement = this.statements[name]
    return { name: statement.name, text: statement.text, values }
  }

  /**
   * Like bind, for a function whose last parameter defaults to current_schema().
   * @param {Name} name @param {unknown[]} values @param {string} [schema] The schema that an ORM uses instead.
   */
  bindInSchema (name, values, schema) {
    if (schema === undefined) return this.bind(name, values)
    const text = `${this.statements[name].text.slice(0, -1)}, $${values.length + 1})`
    return { ...nameStatement(text), values: [...values, schema] }
  }

  /**
   * Runs and commits one statement.
   * @param {Step} call @param {OnSend} [onSend]
   * @returns {Promise<Row>}
   */
  call (call, timeout = this.claimTimeout, onSend = undefined) {
    return commitCall(this.source, call, timeout, onSend)
  }
}

module.exports = { Database, describeOutcome }
