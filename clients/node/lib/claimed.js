'use strict'
// Used only by the testing module. It remembers the keys that this process has claimed. In a database that may not be a test database,
// reset() deletes only those keys.
/** @import { Source } from './connection' */
/** @import { Database } from './database' */
/**
 * @typedef {{ scope: string, key: string, first: string, last: string }} Entry The key's fencing token is between first and last.
 */

const { commitCall } = require('./connection')
const { renameSchema } = require('./sql')

// The DELETE matches the fencing token as well as the scope and key. This process may have claimed a key in database A, while somebody else
// claimed the same key in database B. A reset() on B must keep that row. The two rows have different tokens, because a token starts as the
// timestamp of the key's first claim, in microseconds.
const DELETE = `WITH deleted AS (
  DELETE FROM guard.idempotency_keys AS k
  USING ROWS FROM (json_to_recordset($1::text::json) AS (scope text, key text, first bigint, last bigint))
    WITH ORDINALITY AS own (scope, key, first, last, place)
  WHERE k.scope = own.scope AND k.key = own.key AND k.fence BETWEEN own.first AND own.last RETURNING own.place::int)
SELECT coalesce(array_agg(place), '{}') AS places FROM deleted`

/** @type {(time: string) => string} */
const toFence = (time) => `(date_part('epoch', ${time}) * 1000000)::bigint::text`

class ClaimedKeys {
  /** @type {Set<Entry>} */
  #entries = new Set()

  /**
   * Remembers a claimed key. If the claim took over a key in doubt (`recovered`), the key may be somebody else's. It is then remembered
   * only if this process also made the earlier attempt.
   * @param {string} scope @param {string} key @param {string} fence @param {boolean} recovered
   */
  addClaim (scope, key, fence, recovered) {
    const previous = String(BigInt(fence) - 1n)
    if (recovered && ![...this.#entries].some((entry) => entry.key === key && entry.last === previous)) return
    this.#entries.add({ scope, key, first: fence, last: fence })
  }

  /**
   * Runs the SQL of once() and remembers its key. That SQL does not return the fencing token. But the token is the time of the claim, so
   * it lies between the statement's start and end. Those two times are remembered instead.
   * @param {string} scope @param {string} key @param {string} statement @param {(statement: string) => Promise<any>} send
   */
  async watchOnce (scope, key, statement, send) {
    const row = await send(`SELECT ok, ${toFence('statement_timestamp()')} AS first, ${toFence('clock_timestamp()')} AS last FROM (${statement}) AS once`)
    if (row.ok) this.#entries.add({ scope, key, first: row.first, last: row.last })
    return row
  }

  /** @param {Database} database @param {Source} source @param {number} timeout */
  async delete (database, source, timeout) {
    const entries = [...this.#entries]
    const values = [JSON.stringify(entries)]
    const { places } = await commitCall(source, { name: '', text: renameSchema(DELETE, database.schema), values }, timeout)
    for (const place of places) this.#entries.delete(entries[place - 1])
  }

  get size () {
    return this.#entries.size
  }
}

module.exports = { ClaimedKeys }
