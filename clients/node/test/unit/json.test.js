'use strict'
// Tests the canonical form of JSON.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { runInThisContext } = require('node:vm')
const { canonicalize, parse: parseStored, serialize } = require('../../lib/json')

/** Takes only the syntax check from JSON.parse, which can misread a name with an escape in Node.js 26.10. */
function parse (text) {
  JSON.parse(text)
  return runInThisContext(`(${text})`)
}

/** Returns a seeded random generator: each call gives an integer below its argument, and every test run gets the same sequence. */
function createRandom (seed) {
  return (limit) => (seed = seed * 48271 % 2147483647) % limit
}

function createValue (random, depth = 0) {
  const text = () => Array.from({ length: random(4) }, () => ['a', '1', '"', '\\', ':', '{', ']', '\n', '茶', '😀', '～'][random(11)]).join('')
  const list = () => Array.from({ length: random(4) }, () => createValue(random, depth + 1))
  const number = () => Number(`${random(2e9) - 1e9}e${random(36) - 30}`)
  return [text, number, () => [null, true, false][random(3)], list, () => Object.fromEntries(list().map((item) => [text(), item]))][random(depth < 4 ? 5 : 3)]()
}

/** Writes a value as JSON with random white space, escapes, number formats and property order. */
function spell (random, value) {
  const pad = (text) => ' \n\t'.slice(random(4)) + text
  const escape = (point) => point.split('').map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join('')
  if (typeof value === 'string') return pad(`"${[...value].map((point) => random(2) ? JSON.stringify(point).slice(1, -1) : escape(point)).join('')}"`)
  if (typeof value === 'number') return pad(random(2) ? value.toExponential() : String(value))
  if (Array.isArray(value)) return pad(`[${value.map((item) => spell(random, item))}]`)
  if (value === null || typeof value !== 'object') return pad(String(value))
  return pad(`{${Object.entries(value).sort(() => random(3) - 1).map(([name, item]) => `${spell(random, name)}:${spell(random, item)}`)}}`)
}

test('the shared vectors have their canonical forms', () => {
  const { cases } = require('../../../testdata/fingerprints.json')
  assert.ok(cases.length > 0)
  for (const { name, body, canonical } of cases) assert.equal(canonicalize(Buffer.from(body, 'base64')), canonical, name)
})

test('every spelling has one form, which keeps the value, and damage never changes a value unnoticed', () => {
  const random = createRandom(65537)
  for (let round = 0; round < 2000; round++) {
    const value = createValue(random)
    const [first, second] = [Buffer.from(spell(random, value)), Buffer.from(spell(random, value))]
    assert.equal(canonicalize(first), canonicalize(second), String(first))
    assert.deepEqual(parse(canonicalize(first)), value, String(first))
    assert.equal(canonicalize(Buffer.from(`{"a":${first},"\\u0061":${second}}`)), null)
    first[random(first.length)] = random(256)
    const damaged = canonicalize(first)
    if (damaged !== null) assert.equal(damaged, serialize(parse(first)))
  }
})

test('a name with an escape keeps its form after the process has parsed a similar object', () => {
  const earlier = JSON.parse('{"a":1,"\\\\":2}')
  for (const name of ['\n', '"', '\\', '%41\n']) {
    const text = JSON.stringify({ a: 1, [name]: 2 })
    assert.equal(canonicalize(Buffer.from(text)), serialize({ a: earlier.a, [name]: 2 }))
  }
  const text = String.raw`{"\n":"\":","%":{"__proto__":[null]}}`
  assert.equal(canonicalize(Buffer.from(text)), text)
})

test("a function's value is serialized without loss, or refused", () => {
  assert.equal(serialize({ b: 2n ** 64n, a: [new Date(0), 0.1 + 0.2], c: undefined }), '{"a":["1970-01-01T00:00:00.000Z",0.30000000000000004],"b":18446744073709551616}')
  const circular = []
  circular.push(circular)
  for (const value of [new Map([[1, 2]]), new Set([1]), NaN, () => {}, Promise.resolve(), Symbol('a'), circular]) assert.throws(() => serialize({ value }), /a fingerprint must/)
})

test('a stored result keeps its names after the process has parsed a similar object', () => {
  const earlier = JSON.parse('{"stored":1,"\\\\":2}')
  for (const name of ['\n', '"', '\\', '%41\n', '\ud800']) {
    const result = parseStored(`{"stored":1,${JSON.stringify(name)}:2}`)
    assert.deepEqual(Object.entries(result), [['stored', earlier.stored], [name, 2]])
  }
})

test('a text with millions of escapes is read like any other', () => {
  const result = { '\n': '"\n'.repeat(3_000_000) }
  const text = JSON.stringify(result)
  assert.deepEqual(parseStored(text), result)
  assert.equal(canonicalize(Buffer.from(` ${text}`)), text)
})
