'use strict'
// Tests NestJS routes together with the interceptors and filters that applications put around the guard.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Controller, HttpException, Module, Post, Redirect, Res } = require('@nestjs/common')
const { NestFactory } = require('@nestjs/core')
const { from, map, mergeMap, race, throwError } = require('rxjs')
const { Guard } = require('..')
const { Idempotent } = require('../lib/nestjs')
const { captureLog, createGate, createKey, createSender, guard } = require('./support')

/** Starts an app with one route and a filter that responds to an exception without a status with 200. */
async function serve (t, handler, settings = {}) {
  const { options, providers = [{ provide: Guard, useValue: guard }], interceptor } = settings
  const { decorators = [], passthrough } = settings
  class Charges {
    create (res) { return handler(res) }
  }
  if (handler.length) Res({ passthrough })(Charges.prototype, 'create', 0)
  Reflect.decorate([...decorators, Post(), Idempotent({ scope: 'shop', ...options })], Charges.prototype, 'create', Object.getOwnPropertyDescriptor(Charges.prototype, 'create'))
  Controller()(Charges)
  class App {}
  Module({ controllers: [Charges], providers })(App)
  const app = await NestFactory.create(App, { logger: false, abortOnError: false, forceCloseConnections: true })
  t.after(() => app.close().catch(() => {}))
  app.useGlobalFilters({
    catch: (error, host) => host.switchToHttp().getResponse()
      .status(error.getStatus?.() ?? error.statusCode ?? 200).json({ code: 500 })
  })
  if (interceptor) app.useGlobalInterceptors({ intercept: (context, next) => interceptor(next.handle()) })
  await app.listen(0, '127.0.0.1')
  return createSender(await app.getUrl())
}

async function sendTwice (send) {
  const key = createKey()
  return [await send(key), await send(key)]
}

test('a wrong setup fails at startup', async (t) => {
  await assert.rejects(serve(t, () => {}, { providers: [] }), /Guard/)
  await assert.rejects(serve(t, () => {}, { options: { scope: undefined } }), /scope is required/)
  await assert.rejects(serve(t, () => {}, { options: { transaction: 'DATABASE' } }), /DATABASE/)
  await assert.rejects(serve(t, () => {}, { options: { transaction: Guard } }), /transaction must be/)
  await assert.rejects(serve(t, () => {}, { options: { transaction: undefined } }), /circular import/)
})

test('a replay survives an outer interceptor that needs the result', async (t) => {
  const send = await serve(t, () => ({ id: 1 }), { interceptor: map((result) => ({ data: result.id })) })
  assert.deepEqual(await sendTwice(send), ['201', '201 replay'])
})

test('a handler may use the response object', async (t) => {
  for (const status of [202, 402]) {
    const send = await serve(t, (res) => { setImmediate(() => res.sendStatus(status)) })
    assert.deepEqual(await sendTwice(send), [`${status}`, `${status} replay`])
  }
})

test("a handler's redirect is stored", async (t) => {
  for (const [status, result] of [[302, undefined], [307, { url: '/thanks', statusCode: 307 }]]) {
    const send = await serve(t, () => result, { decorators: [Redirect('/thanks')] })
    assert.deepEqual(await sendTwice(send), [`${status}`, `${status} replay`])
  }
})

test('an outer interceptor that fails after a success leaves the key in doubt', async (t) => {
  captureLog(t)
  const interceptor = map(() => { throw new HttpException('the commit failed', 429) })
  for (const handler of [() => {}, (res) => { res.status(202) }]) {
    const send = await serve(t, handler, { interceptor, passthrough: true })
    assert.deepEqual(await sendTwice(send), ['429', '409 outcome_unknown'])
  }
})

test('a thrown 429 leaves the key in doubt, even that of an HttpException', async (t) => {
  captureLog(t)
  const foreign = Object.assign(new Error('the mail service refused'), { statusCode: 429 })
  for (const error of [new HttpException('later', 429), foreign]) {
    assert.deepEqual(await sendTwice(await serve(t, () => { throw error })), ['429', '409 outcome_unknown'])
  }
})

test("a filter's 200 is not stored", async (t) => {
  assert.deepEqual(await sendTwice(await serve(t, () => { throw new Error('failed') })), ['200', '409 outcome_unknown'])
})

test("an outer interceptor's timeout is not stored", async (t) => {
  const started = createGate()
  let calls = 0
  const timeout = from(started).pipe(mergeMap(() => throwError(() => new Error('timeout'))))
  const send = await serve(t, () => {
    calls++
    started.open()
    return new Promise(() => {})
  }, { interceptor: (result) => calls ? result : race(result, timeout) })
  assert.deepEqual(await sendTwice(send), ['200', '409 outcome_unknown'])
})
