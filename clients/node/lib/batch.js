'use strict'
// Sends several statements in one round trip. PostgreSQL skips the rest of a batch after an error.
/** @import { PoolClient } from 'pg' */
/** @typedef {{ name: string, text: string }} Statement */
/** @typedef {Statement & { values?: unknown[] }} Step A step with values returns a row. A batch has at most one such step. */
/** @typedef {{ name: string, dataTypeID: number }[]} Columns */
/** @typedef {Map<string, Columns>} Prepared The statements that a connection has prepared, by name. */

const { hash } = require('node:crypto')
const { types } = require('pg')
const { createBatchQuery, hasProtocol } = require('./private')

/**
 * Names a prepared statement after a hash of its text, because guards with different schemas may share a pool.
 * @type {(text: string) => Statement}
 */
const nameStatement = (text) => ({ text, name: `payonce_${hash('sha256', text).slice(0, 16)}_step` })

/** @type {(value: unknown) => Buffer | string | null} */
const encodeValue = (value) => value === null || Buffer.isBuffer(value) ? value : String(value)

/** @param {Step} step @param {Prepared | undefined} prepared */
function encodeStep ({ name, text, values }, prepared) {
  const isKnown = name && prepared?.has(name)
  return { name: prepared ? name : '', text: isKnown ? undefined : text, values: values?.map(encodeValue) }
}

/** @type {(columns: Columns, fields: (string | null)[]) => Record<string, unknown>} */
function decodeRow (columns, fields) {
  /** @type {Record<string, unknown>} */
  const row = {}
  for (const [i, { name, dataTypeID }] of columns.entries()) {
    row[name] = fields[i] === null ? null : types.getTypeParser(dataTypeID)(fields[i])
  }
  return row
}

/** @param {PoolClient} client @param {Step[]} steps */
async function sendInTurn (client, steps) {
  let row
  for (const { text, values } of steps) row = (await client.query(text, values)).rows[0] ?? row
  return row
}

/**
 * Sends the steps, and returns the row of the step that has values. Tracing libraries see the SQL text, but not the values.
 * @type {(client: PoolClient, steps: Step[], prepared?: Prepared) => Promise<any>}
 */
function sendBatch (client, steps, prepared) {
  if (!hasProtocol(client)) return sendInTurn(client, steps)
  return new Promise((resolve, reject) => {
    let columns = prepared?.get(steps.find(({ values }) => values)?.name ?? '') ?? []
    /** @type {Record<string, unknown> | undefined} */
    let row
    const query = createBatchQuery(client, steps.map(({ text }) => text).join('; '), {
      encode: () => steps.map((step) => encodeStep(step, prepared)),
      onColumns (found) { columns = found },
      onRow (fields) { row = decodeRow(columns, fields) },
      onSuccess () { for (const { name, values } of steps) prepared?.set(name, values ? columns : []) }
    })
    // Pass a callback, because tracing libraries wrap it to find out when the query has ended.
    client.query(query, (/** @type {unknown} */ error) => error ? reject(error) : resolve(row))
  })
}

module.exports = { nameStatement, sendBatch }
