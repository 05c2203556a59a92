'use strict'
// Tests what the guard adds to the OpenAPI document of @nestjs/swagger.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Get, Headers, Post } = require('@nestjs/common')
const { ApiHeader, ApiProperty, ApiResponse, DocumentBuilder, SwaggerModule } = require('@nestjs/swagger')
const { Guard } = require('..')
const { CurrentClaim, Idempotent, addGuardResponses } = require('../lib/nestjs')
const { defineController, startNest } = require('./nest')
const { createKey, guard } = require('./support')

const scope = 'shop'

async function createDocument (t) {
  class Invalid {}
  ApiProperty({ type: String })(Invalid.prototype, 'field')
  class Charges {
    create () {}
    optional () {}
    keyed () {}
    reading () {}
    described () {}
    unguarded () {}
  }
  CurrentClaim()(Charges.prototype, 'create', 0)
  Headers('idempotency-key')(Charges.prototype, 'reading', 0)
  for (const [name, type] of [['create', Object], ['reading', String]]) Reflect.defineMetadata('design:paramtypes', [type], Charges.prototype, name)
  class Refunds {
    create () {}
    list () {}
  }
  const { app, send } = await startNest(t, {
    providers: [{ provide: Guard, useValue: guard }],
    controllers: [
      defineController(Charges, {
        create: [ApiResponse({ status: 201 }), ApiResponse({ status: 422, type: Invalid, description: 'Invalid.' }), Idempotent({ scope }), Post()],
        optional: [Post('optional'), Idempotent({ scope, optional: true })],
        keyed: [Post('keyed'), Idempotent({ scope, key: (req) => req.body.id })],
        reading: [Post('reading'), Idempotent({ scope })],
        described: [ApiHeader({ name: 'Idempotency-Key', description: 'Ours.', required: true }), Post('described'), Idempotent({ scope })],
        unguarded: [Post('unguarded')]
      }),
      defineController(Refunds, { create: [Post('refunds')], list: [Get('refunds')] }, { decorators: [Idempotent({ scope })] })
    ]
  })
  return { send, document: SwaggerModule.createDocument(app, new DocumentBuilder().addGlobalResponse({ status: 400, description: 'Bad.' }).build()) }
}

test('the header is listed once where it is read, and the claim is not', async (t) => {
  const { document: { paths } } = await createDocument(t)
  const list = ({ parameters }) => parameters.map((parameter) => `${parameter.in} ${parameter.name.toLowerCase()} ${parameter.required}`)
  for (const path of ['/', '/reading', '/described', '/refunds']) assert.deepEqual(list(paths[path].post), ['header idempotency-key true'], path)
  assert.deepEqual(list(paths['/optional'].post), ['header idempotency-key false'])
  for (const operation of [paths['/keyed'].post, paths['/unguarded'].post, paths['/refunds'].get]) assert.deepEqual(list(operation), [])
  assert.equal(paths['/described'].post.parameters[0].description, 'Ours.')
})

test("the guard's responses are merged with the application's, and describe what it sends", async (t) => {
  const { document, send } = await createDocument(t)
  const original = structuredClone(document.paths)
  const { paths } = structuredClone(addGuardResponses(document))
  assert.deepEqual(addGuardResponses(document).paths, paths)
  assert.deepEqual([paths['/unguarded'], paths['/refunds'].get], [original['/unguarded'], original['/refunds'].get])
  for (const path of ['/', '/keyed', '/refunds']) {
    const { responses } = paths[path].post
    assert.deepEqual([Object.keys(responses), Object.keys(responses[201].headers), Object.keys(responses[409].headers)], [['201', '400', '409', '422'], ['Idempotency-Replayed'], ['Retry-After']])
    assert.match(responses[400].description, /^Bad\.\n.*idempotency_key_missing/s)
  }
  const { responses } = paths['/'].post
  assert.deepEqual(responses[422].content['application/json'], { schema: { $ref: '#/components/schemas/Invalid' } })
  const key = createKey()
  assert.equal(await send(key), '201')
  for (const request of [[null], [key, { body: { other: true } }]]) {
    await send(...request)
    const problem = JSON.parse(send.last.text)
    const { schema } = responses[problem.status].content[send.last.headers.get('Content-Type')]
    assert.deepEqual([Object.keys(problem).sort(), schema.properties.code.enum.includes(problem.code)], [schema.required.sort(), true])
  }
})
