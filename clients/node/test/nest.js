'use strict'
// Builds NestJS controllers and apps without a compiler for decorators.

const { Controller, Inject } = require('@nestjs/common')
const { Test } = require('@nestjs/testing')
const { createSender } = require('./support')

/** Makes a class a Nest controller. `methods` maps each method's name to its decorators, in the order of TypeScript source. */
function defineController (Class, methods, { inject = [], decorators = [] } = {}) {
  for (const [name, list] of Object.entries(methods)) Reflect.decorate(list, Class.prototype, name, Object.getOwnPropertyDescriptor(Class.prototype, name))
  inject.forEach((token, index) => Inject(token)(Class, undefined, index))
  return Reflect.decorate([Controller(), ...decorators], Class)
}

/** Starts a testing module, and closes it when the test ends. */
async function startNest (t, metadata) {
  const app = (await Test.createTestingModule(metadata).compile()).createNestApplication({ logger: false, forceCloseConnections: true })
  t.after(() => app.close().catch(() => {}))
  await app.listen(0, '127.0.0.1')
  return { app, send: createSender(await app.getUrl()) }
}

module.exports = { defineController, startNest }
