'use strict'
// Tests the Fastify recipe of docs/frameworks.md with the hooks and servers that applications use.

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { readFileSync } = require('node:fs')
const { ServerResponse } = require('node:http')
const { connect } = require('node:http2')
const { test } = require('node:test')
const fastify = require('fastify')
const { Guard, storeResponses } = require('..')
const { captureLog, connectionString, createKey, createSender, waitUntil } = require('./support')

const page = readFileSync(`${__dirname}/../docs/frameworks.md`, 'utf8')
const guard = new Guard({ connectionString, claimTimeout: 60 })
const source = `return ${/function guardRoute[^]*?\n}/.exec(page)}`
const guardRoute = new Function('guard', 'ServerResponse', source)(guard, ServerResponse)
const guarded = guardRoute({ scope: 'shop' })
const create = async (request, reply) => reply.code(201).send({})
const createHeaders = () => ({ 'idempotency-key': createKey() })
const summarize = (status, headers) => `${status}${headers['idempotency-replayed'] ? ' replay' : ''}`

async function injectTwice (app) {
  const request = { method: 'POST', url: '/', headers: createHeaders(), body: {} }
  const responses = [await app.inject(request), await app.inject(request)]
  return responses.map(({ statusCode, headers }) => summarize(statusCode, headers))
}

test("a hook that replaces the handler's success leaves the key in doubt, unless it is marked", async (t) => {
  captureLog(t)
  const mark = (request, reply, done) => storeResponses(request.raw, reply.raw, done)
  const onSend = async (request, reply) => { reply.code(303) }
  assert.deepEqual(await injectTwice(fastify().post('/', { preHandler: guarded, onSend }, create)), ['303', '409'])
  const marked = fastify().post('/', { preHandler: [guarded, mark], onSend }, create)
  assert.deepEqual(await injectTwice(marked), ['303', '303 replay'])
})

test("a handler's success, decline or redirect is stored", async () => {
  const decline = Object.assign(new Error('declined'), { statusCode: 402 })
  for (const [status, handler] of [
    [201, create],
    [402, async (request, reply) => reply.code(201) && Promise.reject(decline)],
    [402, (request, reply) => { reply.send(decline) }],
    [402, async () => new Response('declined', { status: 402 })],
    [307, async (request, reply) => reply.redirect('/thanks', 307)]
  ]) {
    const app = fastify().post('/', { preHandler: guarded }, handler)
    assert.deepEqual(await injectTwice(app), [`${status}`, `${status} replay`])
  }
})

test('a 429 leaves the key in doubt, whether it is thrown or sent', async (t) => {
  captureLog(t)
  const error = Object.assign(new Error('the mail service refused'), { statusCode: 429 })
  for (const handler of [
    async () => { throw error },
    (request, reply) => { reply.send(error) },
    async (request, reply) => reply.code(429).send({})
  ]) {
    assert.deepEqual(await injectTwice(fastify().post('/', { preHandler: guarded }, handler)), ['429', '409'])
  }
})

test("an error handler's 200 is not stored", async (t) => {
  captureLog(t)
  const app = fastify().setErrorHandler((error, request, reply) => reply.code(200).send({ code: 500 }))
  app.post('/', { preHandler: guarded }, async () => assert.fail('expected by the test'))
  assert.deepEqual(await injectTwice(app), ['200', '409'])
})

test('a success is stored over HTTP/2, unless a hook fails', async (t) => {
  captureLog(t)
  const onSend = async (request, reply) => { if (request.headers['x-fail']) reply.code(429) }
  const app = fastify({ http2: true }).post('/', { preHandler: guarded, onSend }, create)
  const client = connect(await app.listen({ port: 0, host: '127.0.0.1' }))
  t.after(() => client.destroy() ?? app.close())
  async function send (given) {
    const stream = client.request({ ':method': 'POST', 'content-type': 'application/json', ...given }).end('{}')
    const [headers] = await once(stream.resume(), 'response')
    return summarize(headers[':status'], headers)
  }
  const [passing, failing] = [createHeaders(), { ...createHeaders(), 'x-fail': 'yes' }]
  assert.deepEqual([await send(passing), await send(passing)], ['201', '201 replay'])
  assert.deepEqual([await send(failing), await send(failing)], ['429', '409'])
})

test('hooks release what they took for a replay or a refusal, but do not change it', async (t) => {
  const [ended, logged] = [[], []]
  let taken = 0
  const app = fastify({ forceCloseConnections: true }).post('/', {
    onRequest: async () => { taken++ },
    preHandler: guarded,
    async onSend (request, reply, payload) {
      taken--
      ended.push([reply.statusCode, Boolean(request.raw.claim)])
      return `[${payload}]`
    },
    onResponse: async (request, reply) => { logged.push(reply.statusCode) }
  }, create)
  const [send, key] = [createSender(await app.listen({ port: 0, host: '127.0.0.1' })), createKey()]
  t.after(() => app.close())
  for (const summary of ['201', '201 replay']) assert.deepEqual([await send(key), send.last.text], [summary, '[{}]'])
  assert.equal(await send(key, { body: { other: 1 } }), '422 key_reused')
  assert.equal(await send(), '400 idempotency_key_missing')
  await waitUntil(() => logged.length === 4)
  assert.equal(taken, 0)
  assert.deepEqual(ended, [[201, true], [201, false], [422, false], [400, false]])
  assert.deepEqual(logged, [201, 201, 422, 400])
})
