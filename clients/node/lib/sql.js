'use strict'
// Implements sql(), which returns the install script, and once(), which runs in the application's transaction.
/** @import * as api from './types' */

const contract = require('./contract.json')
const { queryInTransaction } = require('./layers/once')
const { JOB_TTL, rejectUnknown } = require('./options')
const { testing } = require('./setup')

/** @param {string} text */
function renameSchema (text, schema = 'guard') {
  if (!/^(?!pg_)[a-z_][a-z0-9_]{0,62}$/.test(schema)) {
    throw new TypeError(`invalid schema ${JSON.stringify(schema)}: use lowercase letters, digits and underscores`)
  }
  return text.replace(new RegExp(contract.schema_pattern, 'g'), (found) => found.replace('guard', schema))
}

/** @type {typeof api.sql} */
function sql (schema, { role } = {}) {
  // The script is a JSON module, because a bundler would not include a .sql file.
  const script = renameSchema(require('./guard-sql.json').join('\n'), schema)
  if (role === undefined) return script
  if (typeof role !== 'string' || !new RegExp(contract.role_pattern).test(role) || Buffer.byteLength(role) > 63) {
    throw new TypeError(`invalid role ${JSON.stringify(role)}: use 1 to 63 bytes without quotes, \\, % or $`)
  }
  return script.replace(contract.role_marker, `'${role}'`)
}

/** @type {typeof api.once} */
async function once (tx, { scope, key, ttl = JOB_TTL, schema, ...others }) {
  rejectUnknown('once', others)
  if (testing.standIn) return true
  const statement = renameSchema(contract.statements.once, schema)
  const send = (/** @type {string} */ text) => queryInTransaction(tx, text, [scope, key, ttl])
  return (await (testing.claimed?.watchOnce(scope, key, statement, send) ?? send(statement))).ok
}

module.exports = { once, renameSchema, sql }
