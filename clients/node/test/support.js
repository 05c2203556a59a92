'use strict'
// Helpers that the tests share. `npm test` prepares their database and libraries (see setup/main.js).

const modules = process.env.PAYONCE_TEST_MODULES
if (!modules) throw new Error('run this file with: npm test -- FILE')

const { spawn } = require('node:child_process')
const { randomUUID } = require('node:crypto')
const { once } = require('node:events')
const { after } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { Pool } = require('pg')
const { Guard } = require('..')

const PATIENCE = 120000
const connectionString = process.env.DATABASE_URL
const admin = new Pool({ connectionString, allowExitOnIdle: true })
const guard = new Guard({ connectionString })
after(() => guard.close())

const countRows = async (order) => (await admin.query('SELECT FROM purchases WHERE order_id = $1', [order])).rowCount
const countKeys = async (key) => (await admin.query('SELECT FROM guard.idempotency_keys WHERE key = $1', [key])).rowCount
const TIMES = ['locked_at', 'lease_until', 'created_at', 'completed_at', 'expires_at', 'deadline', 'due_at']
const SHIFT = TIMES.map((column) => `${column} = ${column} - $2::interval`).join(', ')
/** Lets an interval pass for the keys that begin with `prefix`. */
const passTime = (prefix, interval) =>
  admin.query(`UPDATE guard.idempotency_keys SET ${SHIFT} WHERE starts_with(key, $1)`, [prefix, interval])
const createName = (prefix) => `${prefix}_${randomUUID().slice(0, 8)}`

function setEnvironment (t, variables) {
  const { env } = process
  process.env = { ...env, NODE_TEST_CONTEXT: '', ...variables }
  t.after(() => { process.env = env })
}

/** Silences the log for one test, and returns a function that counts its matching lines. */
function captureLog (t) {
  const lines = []
  for (const level of ['warn', 'error']) t.mock.method(console, level, (...parts) => lines.push(parts.join(' ')))
  return (pattern) => lines.filter((line) => pattern.test(line)).length
}

async function waitUntil (isDone) {
  for (const deadline = Date.now() + PATIENCE; !await isDone(); await sleep(20)) {
    if (Date.now() > deadline) throw new Error(`gave up waiting for ${isDone}`)
  }
}

/** Returns a promise with a method that resolves it. */
function createGate () {
  const { promise, resolve: open } = Promise.withResolvers()
  return Object.assign(promise, { open })
}

/**
 * Returns a function that sends a request and summarizes the response. It retries a claim that timed out on a slow
 * machine. Only then does it also retry a 409, because that claim may hold the key until the guard has cancelled it.
 */
function createSender (url) {
  return async function send (key, options = {}, deadline = undefined) {
    const { body = {}, retry = true, signal } = options
    const isForm = body instanceof FormData || body instanceof URLSearchParams
    const headers = { ...options.headers, ...key && { 'Idempotency-Key': key }, ...!isForm && { 'Content-Type': 'application/json' } }
    const response = await fetch(url, { method: 'POST', redirect: 'manual', signal, headers, body: isForm || typeof body === 'string' ? body : JSON.stringify(body) })
    const text = await response.text()
    send.last = { headers: response.headers, text }
    const code = response.headers.get('Content-Type') === 'application/problem+json' && JSON.parse(text).code
    const retries = { database_unavailable: !options.once, server_busy: retry, key_in_progress: retry && deadline }
    deadline ??= Date.now() + PATIENCE / 4
    if (retries[code] && Date.now() < deadline) return sleep(50).then(() => send(key, options, deadline))
    return [response.status, code, response.headers.has('Idempotency-Replayed') && 'replay'].filter(Boolean).join(' ')
  }
}

/** Serves one Express route, whose error handler responds with error.status or 500, until the test ends. */
async function serve (t, ...handlers) {
  const app = require('express')().post('/', ...handlers)
  app.use((error, req, res, next) => res.headersSent ? next() : res.status(error.status ?? 500).json({ code: 500 }))
  const server = app.listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${server.address().port}`
  return Object.assign(createSender(url), { url })
}

/** Runs Node.js until the test ends, and returns the URL of the port that the program prints. */
async function startProgram (t, args, cwd = __dirname) {
  const child = spawn(process.execPath, args, { cwd, env: { ...process.env, PORT: '0' }, stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => child.kill())
  return `http://127.0.0.1:${Number(await once(child.stdout, 'data'))}`
}

module.exports = {
  admin, captureLog, connectionString, countKeys, countRows, createGate, createKey: randomUUID, createName, createSender, guard, modules,
  passTime, serve, setEnvironment, startProgram, waitUntil
}
