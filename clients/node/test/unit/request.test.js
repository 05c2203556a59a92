'use strict'
// Tests the bytes that stand for a parsed body. Stored keys have their hash, so they must never change.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { readBody } = require('../../lib/request')

/** @type {(body: unknown) => Promise<string>} */
const serialize = async (body) => String(await readBody({ headers: {}, readableDidRead: true, body }, 100))

test('a parsed body is serialized as JSON, with a suffix on each BigInt', async () => {
  assert.equal(await serialize({ b: [1, 'é'], a: null }), '{"b":[1,"é"],"a":null}')
  assert.equal(await serialize({ b: [1n, 'é'], a: null }), '{"b":["1n","é"],"a":null}')
})
