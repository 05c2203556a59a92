'use strict'
// Installs the tests' libraries and generates their Prisma clients. Both are cached outside the repository.

const { execFileSync } = require('node:child_process')
const { createHash } = require('node:crypto')
const { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } = require('node:fs')
const { join, resolve } = require('node:path')

const ROOT = resolve(__dirname, '../../../..')

/** @type {(program: string, args: string[], options?: object) => string} */
const run = (program, args, options) => execFileSync(program, args, { encoding: 'utf8', ...options }).trim()

/**
 * Installs the packages of a folder's package-lock.json, and returns their node_modules.
 * @type {(folder: string) => string}
 */
const installModules = (folder) => run(join(ROOT, 'scripts/npm-packages.sh'), [folder])

/** @type {(folder: string, schema: string, prisma: string, modules: string) => void} */
function generateClient (folder, schema, prisma, modules) {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'schema.prisma'), schema)
  // The native engines are not used. Pointing them to a dummy keeps Prisma from downloading them.
  const engines = { PRISMA_SCHEMA_ENGINE_BINARY: '/bin/false', PRISMA_QUERY_ENGINE_LIBRARY: '/bin/false' }
  const env = { ...process.env, ...engines, CHECKPOINT_DISABLE: '1' }
  run(process.execPath, [join(prisma, '.bin/prisma'), 'generate', '--no-hints'], { cwd: folder, env })
  require(join(modules, 'esbuild')).buildSync({
    entryPoints: [join(folder, 'generated/client.ts')],
    outfile: join(folder, 'generated/client.js'),
    bundle: true,
    packages: 'external',
    platform: 'node'
  })
}

/**
 * Returns a folder with generated/client and sqlite/generated/client.
 * @param {string} prisma The node_modules with Prisma. @param {string} modules The one with the other libraries.
 */
function generateClients (prisma, modules) {
  let schema = readFileSync(join(ROOT, 'tests/packages/conformance/frameworks/nestjs/schema.prisma'), 'utf8')
  if (require(join(prisma, 'prisma/package.json')).version.startsWith('6.')) {
    schema = schema.replace('"cjs"', '$&\nengineType = "client"').replace('"postgresql"', '$&\nurl = env("UNUSED")')
  }
  const folder = resolve(prisma, `../clients-${createHash('sha256').update(schema).digest('hex').slice(0, 12)}`)
  if (existsSync(folder)) return folder
  const unfinished = mkdtempSync(`${folder}-`)
  try {
    generateClient(unfinished, schema, prisma, modules)
    generateClient(join(unfinished, 'sqlite'), schema.replace('postgresql', 'sqlite'), prisma, modules)
    if (!existsSync(folder)) renameSync(unfinished, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return folder
}

module.exports = { generateClients, installModules }
