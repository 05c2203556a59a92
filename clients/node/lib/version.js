'use strict'
// Finds out whether the database has the SQL that this package needs.
/** @import { Source } from './connection' */
/** @import { Database } from './database' */

const { DENIED, commitCall } = require('./connection')
const contract = require('./contract.json')
const { SetupError, describeSetup } = require('./setup')

const MISSING = ['3F000', '42883', '42P01'] // a schema, a function, a table

/** @type {(error: any) => boolean} */
const isSqlMissing = (error) => MISSING.includes(error?.code)

/**
 * Throws a SetupError that names both versions if the installed SQL is older than this package.
 * @type {(database: Database, source: Source) => Promise<void>}
 */
async function checkVersion (database, source) {
  const { version: installed } = await commitCall(source, database.bind('version', []), database.claimTimeout).catch((error) => {
    if (error.code === DENIED) error.message += `; ${describeSetup('no_access', { schema: database.schema }).message}`
    if (!isSqlMissing(error)) throw error
    return { version: 0 }
  })
  requireVersion(database, installed)
}

/** @type {(database: Database, installed: number) => void} */
function requireVersion (database, installed) {
  const needed = contract.guard_version
  if (installed < needed) throw describeSetup(installed ? 'old_sql' : 'no_sql', { installed, needed, schema: database.schema })
}

/**
 * If a call failed because the guard's SQL is missing or too old, returns a SetupError that says so. Otherwise returns the error
 * unchanged.
 * @type {(error: any, database: Database, source?: Source) => Promise<unknown>}
 */
async function explainFailure (error, database, source = database.source) {
  if (!isSqlMissing(error)) return error
  // If the whole schema is missing, report that without querying the version. The failed call may have aborted a test's
  // transaction, and the query would then fail too.
  if (error.code === MISSING[0]) return describeSetup('no_sql', { needed: contract.guard_version, schema: database.schema })
  return checkVersion(database, source).then(() => error, (cause) => cause instanceof SetupError ? cause : error)
}

module.exports = { checkVersion, explainFailure, requireVersion }
