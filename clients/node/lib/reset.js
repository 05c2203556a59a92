'use strict'
// Implements reset() of the testing module. In a test database it deletes every key; in any other database, only the keys that
// this process claimed.
/** @import * as api from './testing-types' */

const { ClaimedKeys } = require('./claimed')
const { FINISH_TIMEOUT, commitCall } = require('./connection')
const { Guard } = require('./guard')
const { createWarner, testing } = require('./setup')
const { explainFailure } = require('./version')

const FIND_DATABASE = { name: '', text: 'SELECT pg_catalog.current_database() AS name', values: [] }
const TEST_DATABASE = /(?:^|[^a-z])test(?:s|ing|db)?(?:[^a-z]|$)/i

const claimed = testing.claimed = new ClaimedKeys()
const warnOnce = createWarner()
/**
 * @type {WeakSet<object>} Guards on which reset() was called in a non-test database. When such a guard closes, it deletes the keys
 * claimed since the last reset(). No later test run could delete them, because a process remembers only its own keys.
 */
const cautious = new WeakSet()
/** @type {Map<string, Guard>} For each non-test database and schema, the guard that deletes the leftover keys at exit. */
const atExit = new Map()

/** @param {any} guard */
async function deleteLeftovers (guard) {
  if (!cautious.has(guard) || claimed.size === 0) return
  await Guard.useDatabase(guard, (database, source) => claimed.delete(database, source, database.claimTimeout))
    .catch((error) => warnOnce(`the keys of the last test were not deleted: ${error}`))
}
testing.onClose = deleteLeftovers

/** @type {typeof api.reset} */
async function reset (guard, { database: named } = {}) {
  if (!(guard instanceof Guard)) throw new TypeError('reset needs the Guard; in NestJS, pass app.get(Guard)')
  if (testing.standIn) return guard.close()
  cautious.delete(guard)
  await guard.close()
  await Guard.useDatabase(guard, async (database, source) => {
    const { name } = await commitCall(source, FIND_DATABASE, FINISH_TIMEOUT)
    const isForTests = named === undefined ? TEST_DATABASE.test(name) : named === name
    await (isForTests ? commitCall(source, database.bind('reset', []), FINISH_TIMEOUT) : claimed.delete(database, source, FINISH_TIMEOUT)).catch(async (error) => {
      throw await explainFailure(error, database, source)
    })
    if (isForTests) return
    warnOnce(`reset deletes only the keys that this process has claimed, because ${name} may not be a test's database; if only tests use it, call reset(guard, { database: '${name}' })`)
    cautious.add(guard)
    if (atExit.size === 0) process.once('beforeExit', () => atExit.forEach(deleteLeftovers))
    atExit.set(`${name} ${database.schema}`, guard)
  })
}

module.exports = { reset }
