'use strict'
// The install script, and statements in the application's transaction.
/** @import * as api from './types' */

const { readFileSync } = require('node:fs')
const { join } = require('node:path')
const contract = require('./contract.json')
const { checkInTransaction } = require('./layers')

/** @param {string} text */
function renameSchema (text, schema = 'guard') {
  if (!/^(?!pg_)[a-z_][a-z0-9_]{0,62}$/.test(schema)) {
    throw new TypeError(`invalid schema ${JSON.stringify(schema)}: use lowercase letters, digits and underscores`)
  }
  return text.replace(new RegExp(contract.schema_pattern, 'g'), (found) => found.replace('guard', schema))
}

/** @type {typeof api.sql} */
function sql (schema) {
  return renameSchema(readFileSync(join(__dirname, 'guard.sql'), 'utf8'), schema)
}

/** @type {typeof api.once} */
async function once (tx, { scope, key, ttl = 30 * 86400, schema }) {
  return checkInTransaction(tx, renameSchema(contract.statements.once, schema), [scope, key, ttl])
}

module.exports = { once, renameSchema, sql }
