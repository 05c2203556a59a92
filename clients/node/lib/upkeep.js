'use strict'
// Checks an installation, and deletes its expired keys.
/** @import { Source } from './connection' */
/** @import { Database } from './database' */

const { DENIED, FINISH_TIMEOUT, commitCall } = require('./connection')
const contract = require('./contract.json')
const { checkVersion, explainFailure } = require('./version')

/**
 * Throws if the guard's SQL is missing or old. Logs any other problem, and returns false if one is an error.
 * @type {(database: Database, source: Source) => Promise<boolean>}
 */
async function checkInstallation (database, source) {
  await checkVersion(database, source)
  const text = `SELECT coalesce(json_agg(found), '[]')::text AS list FROM (${database.statements.check.text}) AS found`
  try {
    /** @type {{ severity: string, problem: string, remedy: string }[]} */
    const findings = JSON.parse((await commitCall(source, { name: '', text, values: [] }, FINISH_TIMEOUT)).list)
    for (const { severity, problem, remedy } of findings) console.warn(`payonce: ${severity}: ${problem} ${remedy}`)
    return findings.every(({ severity }) => severity !== 'error')
  } catch (error) {
    console.warn('payonce: could not check the installation:', String(error))
    return false
  }
}

/** @type {(database: Database, source: Source) => Promise<void>} */
async function logOverdue (database, source) {
  const { warning } = await commitCall(source, database.bind('overdue', []), FINISH_TIMEOUT)
    .catch((error) => ({ warning: `${contract.messages.overdue_unknown}: ${error}` }))
  if (warning) console.warn(`payonce: warning: ${warning}`)
}

/**
 * Starts each batch where the last one ended. While a backup holds a snapshot, deleted keys stay in the index, and a
 * scan from the start would read them all again.
 * @type {(database: Database, source: Source) => Promise<number>}
 */
async function purge (database, source) {
  for (let total = 0, from = '-infinity'; ;) {
    const { deleted, last } = await commitCall(source, database.bind('purge_batch', [from]), FINISH_TIMEOUT)
      .catch((error) => {
        if (error.code !== DENIED) throw error
        return commitCall(source, database.bind('purge', []), FINISH_TIMEOUT) // a role may have only this function
      })
      .catch(async (error) => { throw await explainFailure(error, database, source) })
    if (total === 0) await logOverdue(database, source) // after the last batch, it would read the deleted keys again
    if (Number(deleted) === 0) return total
    total += Number(deleted)
    from = last ?? from
  }
}

module.exports = { checkInstallation, purge }
