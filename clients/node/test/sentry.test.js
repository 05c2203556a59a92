'use strict'
// Tests the guard under Sentry, with a transport that keeps everything in memory.

const { test } = require('node:test')
const Sentry = require('@sentry/node')

const envelopes = []
Sentry.init({
  dsn: 'http://key@127.0.0.1/1',
  tracesSampleRate: 1,
  sendDefaultPii: true,
  transport: () => ({ send: async (envelope) => { envelopes.push(JSON.stringify(envelope)); return {} }, flush: async () => true })
})
const { checkTracer } = require('./traced')

test('routes work under Sentry, and no span holds a response', { timeout: 300000 }, (t) => checkTracer(t, () => Sentry.flush().then(() => envelopes.join())))
