'use strict'
// Runs `npm test`. It finds the tests, and prepares their libraries, their Prisma clients and their database.
// Arguments are test files, or options of `node --test` in the form --name=value.

const { spawn } = require('node:child_process')
const { randomUUID } = require('node:crypto')
const { once } = require('node:events')
const { readFileSync, readdirSync } = require('node:fs')
const { delimiter, join, resolve } = require('node:path')
const { generateClients, installModules } = require('./libraries')

const TESTS = resolve(__dirname, '..')
const NO_SERVER = `Set PAYONCE_TEST_DATABASE_URL to a superuser's URL on a disposable PostgreSQL server. For example:
  docker run --rm -d -p 127.0.0.1:5433:5432 -e POSTGRES_PASSWORD=test postgres:18
  export PAYONCE_TEST_DATABASE_URL=postgres://postgres:test@127.0.0.1:5433/postgres
These tests need no database: npm test -- test/unit/*.test.js`

/** @type {(args: string[], env?: Record<string, string>) => Promise<void>} */
async function runTests (args, env) {
  // Files run one at a time, because some tests change the server's settings or count its locks.
  const options = ['--test', '--test-concurrency=1', '--test-timeout=900000']
  const child = spawn(process.execPath, [...options, ...args], { stdio: 'inherit', env: { ...process.env, ...env } })
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal))
  process.exitCode = (await once(child, 'exit'))[0] ?? 1
}

/** @type {(server: string, modules: string, use: (url: string) => Promise<void>) => Promise<void>} */
async function withDatabase (server, modules, use) {
  const { Client } = require(join(modules, 'pg'))
  /** @type {(connectionString: string, text: string) => Promise<void>} */
  async function execute (connectionString, text) {
    const client = new Client({ connectionString })
    await client.connect()
    await client.query(text).finally(() => client.end())
  }
  const name = `payonce_node_test_${randomUUID().slice(0, 8)}`
  const url = Object.assign(new URL(server), { pathname: name }).href
  await execute(server, `CREATE DATABASE ${name}`)
  try {
    await execute(url, require('../../lib/guard-sql.json').join('\n'))
    await execute(url, 'GRANT USAGE ON SCHEMA guard TO payonce_app')
    await execute(url, readFileSync(join(__dirname, 'tables.sql'), 'utf8'))
    await use(url)
  } finally {
    await execute(server, `DROP DATABASE ${name} WITH (FORCE)`)
  }
}

async function main () {
  const options = process.argv.slice(2).filter((argument) => argument.startsWith('-'))
  const named = process.argv.slice(2).filter((argument) => !options.includes(argument))
  const found = readdirSync(TESTS, { recursive: true }).filter((file) => /\.test\.[cm]?js$/.test(file))
  const files = named.length > 0 ? named.map((file) => resolve(file)) : found.map((file) => join(TESTS, file))
  const args = [...options, ...files]
  if (files.every((file) => file.startsWith(join(TESTS, 'unit/')))) return runTests(args)

  // PAYONCE_TEST_PRISMA names a folder whose package-lock.json has another version of Prisma.
  const { PAYONCE_TEST_DATABASE_URL: server, PAYONCE_TEST_PRISMA: otherPrisma } = process.env
  if (!server) throw new Error(NO_SERVER)
  const modules = installModules(resolve(TESTS, '../../../tests/packages/conformance'))
  const prisma = otherPrisma ? installModules(otherPrisma) : modules
  const extras = installModules(join(__dirname, 'extras'))
  const fastify = installModules(resolve(TESTS, '../../../tests/packages/conformance/frameworks/fastify'))
  const NODE_PATH = [generateClients(prisma, modules), prisma, modules, extras, fastify].join(delimiter)
  await withDatabase(server, modules, (DATABASE_URL) =>
    runTests(args, { DATABASE_URL, NODE_PATH, PAYONCE_TEST_MODULES: modules }))
}

main().catch((error) => {
  console.error(error.message || error)
  process.exitCode = 1
})
