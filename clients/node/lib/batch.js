'use strict'
// Sends several statements in one round trip. PostgreSQL skips the rest of a batch after an error.
/** @import { PoolClient } from 'pg' */
/** @typedef {{ name: string, text: string }} Statement */
/** @typedef {Statement & { values?: unknown[] }} Step A step with values returns a row. */

const { createHash } = require('node:crypto')
const { types } = require('pg')

/** @type {WeakMap<PoolClient, Set<string>>} The names that each client is known to have prepared for batches. */
const prepared = new WeakMap()

/**
 * The name follows the text, because guards with different schemas may share a pool.
 * @type {(text: string) => Statement}
 */
const nameStatement = (text) => ({ text, name: `payonce_${createHash('sha256').update(text).digest('hex').slice(0, 16)}` })

/** @type {(value: unknown) => Buffer | string | null} */
const encodeValue = (value) => value === null || Buffer.isBuffer(value) ? value : String(value)

/** @param {any} wire pg's protocol connection. @param {Step[]} steps @param {Set<string> | undefined} known */
function writeSteps (wire, steps, known) {
  wire.stream.cork?.()
  for (const step of steps) {
    const name = known ? `${step.name}_batch` : '' // pg keeps its own record of the plain names
    if (!known?.has(step.name)) {
      if (name) wire.close({ type: 'S', name }) // a batch that failed may have prepared it
      wire.parse({ name, text: step.text })
    }
    wire.bind({ statement: name, values: step.values?.map(encodeValue) })
    if (step.values) wire.describe({ type: 'P' })
    wire.execute()
  }
  wire.sync()
  wire.stream.uncork?.()
}

/** @param {PoolClient} client @param {Step[]} steps */
async function sendInTurn (client, steps) {
  const rows = []
  for (const { text, values } of steps) rows.push(...(await client.query(text, values)).rows)
  return { rows }
}

/** @type {(client: PoolClient, steps: Step[], prepare: boolean) => Promise<{ rows: any[] }>} */
function sendBatch (client, steps, prepare) {
  const Query = Reflect.get(client.constructor, 'Query')
  if (!client.connection || !Query) return sendInTurn(client, steps) // pg-native does not expose the protocol
  if (prepare && !prepared.has(client)) prepared.set(client, new Set())
  const known = prepared.get(client)
  return new Promise((resolve, reject) => {
    /** @type {(error: Error | null, result: { rows: any[] }) => void} */
    const callback = (error, result) => {
      if (error) return reject(error)
      for (const { name } of steps) known?.add(name)
      resolve(result)
    }
    const query = new Query({ text: steps.map(({ text }) => text).join('; '), types, callback }) // tracers read the text
    query.submit = (/** @type {unknown} */ wire) => writeSteps(wire, steps, known)
    query.handleCommandComplete = () => {} // all rows go into one result
    client.query(query)
  })
}

module.exports = { nameStatement, sendBatch }
