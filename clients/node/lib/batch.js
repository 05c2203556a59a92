'use strict'
// Sends several statements in one round trip. PostgreSQL skips the rest of a batch after an error.
/** @import { PoolClient } from 'pg' */
/** @typedef {{ name: string, text: string }} Statement */
/** @typedef {Statement & { values?: unknown[] }} Step A step with values returns a row. A batch has at most one such step. */
/** @typedef {{ name: string, dataTypeID: number }[]} Columns */
/** @typedef {Map<string, Columns>} Prepared The statements that a connection has prepared, by name. */

const { createHash } = require('node:crypto')
const { types } = require('pg')

/**
 * Names a prepared statement after a hash of its text, because guards with different schemas may share a pool.
 * @type {(text: string) => Statement}
 */
const nameStatement = (text) => ({ text, name: `payonce_${createHash('sha256').update(text).digest('hex').slice(0, 16)}_step` })

/** @type {(value: unknown) => Buffer | string | null} */
const encodeValue = (value) => value === null || Buffer.isBuffer(value) ? value : String(value)

/**
 * Whether a step has an object among its values. Such a step must go through pg's normal query method, because only pg knows how to
 * encode an object. It happens with idempotencyGuard(), which accepts any object as a scope.
 * @type {(step: Step) => boolean}
 */
const hasObject = ({ values = [] }) => values.some((value) => typeof value === 'object' && value !== null && !Buffer.isBuffer(value))

/** @param {any} wire The connection that pg passes to a custom query. @param {Step[]} steps @param {Prepared | undefined} prepared */
function writeSteps (wire, steps, prepared) {
  wire.stream.cork?.()
  for (const step of steps) {
    const name = prepared ? step.name : ''
    const isNew = !name || !prepared?.has(name)
    if (isNew) {
      if (name) wire.close({ type: 'S', name }) // close first: an earlier batch may have prepared this name and then failed
      wire.parse({ name, text: step.text })
    }
    wire.bind({ statement: name, values: step.values?.map(encodeValue) })
    if (step.values && isNew) wire.describe({ type: 'P' })
    wire.execute()
  }
  wire.sync()
  wire.stream.uncork?.()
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
  const Query = Reflect.get(client.constructor, 'Query')
  if (!client.connection || !Query || steps.some(hasObject)) return sendInTurn(client, steps) // pg-native does not expose the protocol
  return new Promise((resolve, reject) => {
    let columns = prepared?.get(steps.find(({ values }) => values)?.name ?? '') ?? []
    /** @type {Record<string, unknown> | undefined} */
    let row
    // Use pg's Query class, because pg's pipeline mode accepts no other. Assign the methods to the instance instead of subclassing, so
    // that they survive if a wrapper makes a shallow copy of the query.
    const query = Object.assign(new Query(steps.map(({ text }) => text).join('; ')), {
      name: '',
      submit: (/** @type {unknown} */ wire) => writeSteps(wire, steps, prepared),
      handleRowDescription: (/** @type {any} */ { fields }) => { columns = fields },
      handleDataRow (/** @type {{ fields: (string | null)[] }} */ { fields }) {
        row = {}
        for (const [i, { name, dataTypeID }] of columns.entries()) row[name] = fields[i] === null ? null : types.getTypeParser(dataTypeID)(fields[i])
      },
      handleCommandComplete () {},
      /** @this {any} */
      handleError (/** @type {unknown} */ error) { this.callback(error) },
      /** @this {any} */
      handleReadyForQuery () {
        for (const { name, values } of steps) prepared?.set(name, values ? columns : [])
        this.callback(null, { rows: [], fields: [] })
      }
    })
    // Pass a callback, because tracing libraries wrap it to find out when the query has ended.
    client.query(query, (/** @type {unknown} */ error) => error ? reject(error) : resolve(row))
  })
}

module.exports = { nameStatement, sendBatch }
