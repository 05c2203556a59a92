#!/usr/bin/env node
'use strict'
// Prints, installs or checks the guard's SQL, or deletes expired keys.

const { parseArgs } = require('node:util')
const { Guard, sql } = require('./index')
const { checkInstallation } = require('./upkeep')

const USAGE = 'usage: payonce-guard sql|install|check|purge [--schema NAME] [--role NAME] [--database-url URL]'

async function main () {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      schema: { type: 'string' },
      role: { type: 'string' },
      'database-url': { type: 'string' },
      help: { type: 'boolean', short: 'h' }
    }
  })
  const command = positionals.join(' ')
  if (values.help) return console.log(USAGE)
  if (command === 'sql') return process.stdout.write(sql(values.schema, values))
  if (!['install', 'check', 'purge'].includes(command)) throw new Error(USAGE)
  if (values.role !== undefined && command !== 'install') throw new Error('--role is only for sql and install')
  const connectionString = values['database-url'] ?? process.env.DATABASE_URL
  if (!connectionString) throw new Error(`${command} needs --database-url or DATABASE_URL`)
  const guard = new Guard({ connectionString, schema: values.schema, claimTimeout: 10 })
  if (command === 'install') await guard.install(values)
  else if (command === 'purge') console.log(String(await guard.purge()))
  else if (!await Guard.useDatabase(guard, checkInstallation)) process.exitCode = 1
}

main().catch((error) => {
  console.error(`payonce: ${error.message || error.code}`, error.hint ?? '')
  process.exitCode = 1
})
