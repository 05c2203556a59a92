#!/usr/bin/env node
'use strict'
// Prints, installs or checks the guard's SQL.

const { parseArgs } = require('node:util')
const { Guard, sql } = require('./index')

const USAGE = 'usage: payonce-guard sql|install|check [--schema NAME] [--database-url URL]'

async function main () {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { schema: { type: 'string' }, 'database-url': { type: 'string' }, help: { type: 'boolean', short: 'h' } }
  })
  const command = positionals.join(' ')
  if (values.help) return console.log(USAGE)
  if (command === 'sql') return process.stdout.write(sql(values.schema))
  if (command !== 'install' && command !== 'check') throw new Error(USAGE)
  const connectionString = values['database-url'] ?? process.env.DATABASE_URL
  if (!connectionString) throw new Error(`${command} needs --database-url or DATABASE_URL`)
  await new Guard({ connectionString, schema: values.schema, claimTimeout: 10 })[command]()
}

main().catch((error) => {
  console.error(`payonce: ${error.message || error.code}`, error.hint ?? '')
  process.exitCode = 1
})
