'use strict'
// Tests NestJS routes together with the interceptors and filters that applications put around the guard.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Controller, Module, Post, Res } = require('@nestjs/common')
const { NestFactory } = require('@nestjs/core')
const { from, map, mergeMap, race, throwError } = require('rxjs')
const { Guard } = require('..')
const { Idempotent } = require('../lib/nestjs')
const { createGate, createKey, createSender, guard } = require('./support')

/** Starts an app with one route and a filter that responds to every exception with 200. */
async function serve (t, handler, { options, providers = [{ provide: Guard, useValue: guard }], interceptor } = {}) {
  class Charges {
    create (res) { return handler(res) }
  }
  if (handler.length) Res()(Charges.prototype, 'create', 0)
  Reflect.decorate([Post(), Idempotent({ scope: 'shop', ...options })], Charges.prototype, 'create', Object.getOwnPropertyDescriptor(Charges.prototype, 'create'))
  Controller()(Charges)
  class App {}
  Module({ controllers: [Charges], providers })(App)
  const app = await NestFactory.create(App, { logger: false, abortOnError: false, forceCloseConnections: true })
  t.after(() => app.close().catch(() => {}))
  app.useGlobalFilters({ catch: (error, host) => host.switchToHttp().getResponse().status(200).json({ code: 500 }) })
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
  assert.deepEqual(await sendTwice(await serve(t, (res) => { setImmediate(() => res.sendStatus(202)) })), ['202', '202 replay'])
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
