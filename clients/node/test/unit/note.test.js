'use strict'
// Tests notes, references and verdicts.

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { bindReference, describeKey, serializeNote } = require('../../lib/note')
const { Verdict } = require('../../lib/verdict')

test('references match the shared vectors', () => {
  const vectors = require('../../../testdata/references.json')
  assert.ok(vectors.length > 0)
  for (const { downstream_key: key, step, reference } of vectors) assert.equal(bindReference(key)(step), reference)
  for (const step of ['', undefined, 1, '\ud800']) assert.throws(() => bindReference('key')(step), /step must be/)
})

test('a note is a small JSON object that PostgreSQL can store', () => {
  const invalid = [undefined, null, 'text', [], new Map(), { a: NaN }, { a: 1n }, { a: '茶'.repeat(681) }]
  for (const note of invalid) assert.throws(() => serializeNote(note), /note must/)
  assert.equal(Buffer.byteLength(serializeNote({ a: '茶'.repeat(680), b: undefined })), 2048)

  const parts = ['', '\\', 'u0000', 'ud800', '\0', '\ud83d', '\ude00', '"']
  const extend = (texts) => texts.flatMap((text) => parts.map((part) => text + part))
  for (const text of extend(extend(extend(parts)))) {
    if (text.isWellFormed() && !text.includes('\0')) assert.deepEqual(JSON.parse(serializeNote({ text })), { text })
    else assert.throws(() => serializeNote({ [text]: 1 }), /U\+0000 or lone surrogate/)
  }
})

test('a key stays on one line of the log', () => {
  const doubt = { key: 'a\nb\x1b[2J\x9b\u2028"', downstreamKey: 'c' }
  assert.match(describeKey(doubt), /^[ -~]+$/)
  assert.deepEqual(JSON.parse(describeKey({ ...doubt, scope: 'secret' })), doubt)
})

test('a verdict refuses a response that could not be replayed', () => {
  const mistakes =
    [{ value: 1 }, { json: 1 }, { body: NaN }, { headers: { Location: 'a\nb' } }, { headers: new Headers() }]
  for (const response of [undefined, 201, {}, { status: 100 }, ...mistakes.map((rest) => ({ status: 201, ...rest }))]) {
    assert.throws(() => Verdict.paid(response), TypeError)
  }
  assert.throws(() => Verdict.unpaid({ status: 402 }, { closed: 'false' }), TypeError)
})
