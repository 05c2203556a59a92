'use strict'
// Tests which bodies count as the same request.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { json } = require('express')
const { createKey, guard, serve } = require('./support')

const scope = 'shop'
const create = (req, res) => res.sendStatus(201)
const [REPLAY, REUSED] = ['201 replay', '422 key_reused']

test('json compares the meaning, before and after the parser', async (t) => {
  const guarded = guard.express({ scope, fingerprint: 'json' })
  for (const handlers of [[guarded, json()], [json(), guarded]]) {
    const [send, key] = [await serve(t, ...handlers, create), createKey()]
    for (const [body, summary] of [['{"a":1,"b":2}', '201'], ['{ "b": 2.0, "a": 1 }', REPLAY], ['{"a":1,"b":3}', REUSED]]) assert.equal(await send(key, { body }), summary)
  }
  const [send, key] = [await serve(t, guarded, create), createKey()]
  for (const [body, summary] of [['[9007199254740993]', '201'], ['[9007199254740993]', REPLAY], ['[9007199254740992]', REUSED]]) assert.equal(await send(key, { body }), summary)
})

test('a function decides what is compared', async (t) => {
  for (const fingerprint of [({ body }) => body.order, async ({ body }) => JSON.stringify(body.order), ({ body }) => Buffer.from([body.order.id])]) {
    const [send, key] = [await serve(t, json(), guard.express({ scope, fingerprint }), create), createKey()]
    for (const [id, sent, summary] of [[1, 1, '201'], [1, 2, REPLAY], [2, 1, REUSED]]) assert.equal(await send(key, { body: { order: { id }, sent } }), summary)
  }
  const [send, key] = [await serve(t, guard.express({ scope, fingerprint: () => {} }), create), createKey()]
  assert.deepEqual([await send(key, { body: '1' }), await send(key, { body: '2' })], ['201', REUSED])
  assert.equal(await (await serve(t, guard.express({ scope, fingerprint: (req) => req.body?.order }), json(), create))(createKey()), '500')
  assert.throws(() => guard.express({ scope, fingerprint: 'JSON' }), /fingerprint must be/)
})

test('a key that was stored as raw still replays', async (t) => {
  const upload = new FormData()
  upload.set('file', 'content')
  for (const transaction of [false, true]) {
    for (const [fingerprint, body] of [['json', '{"b": 1, "a": 2}'], [() => 'order', '{}'], [() => 'order', upload]]) {
      const [before, after] = await Promise.all(['raw', fingerprint].map((fingerprint) => serve(t, guard.express({ scope, transaction, fingerprint }), create)))
      const key = createKey()
      assert.deepEqual([await before(key, { body }), await after(key, { body })], ['201', REPLAY])
    }
  }
})
