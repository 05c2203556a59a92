'use strict'
// Sends requests on every data layer while a tracer (OpenTelemetry, Datadog or Sentry) is active. A tracer patches modules as they load,
// so each tracer's test runs in its own process, and must start the tracer before it requires this file.

const assert = require('node:assert/strict')
const { layers } = require('./layers')
const { countRows, createKey, guard, serve, waitUntil } = require('./support')

const SECRET = 'secret_of_the_response'
// The forms in which the secret could appear in a trace. Base64 encodes it in three different ways, depending on its offset. The ends
// of each encoding also depend on the surrounding text, so they are cut off.
const ENCODED = [SECRET, Buffer.from(SECRET).toString('hex'), [...Buffer.from(SECRET)].join(),
  ...['', ' ', '  '].map((offset) => Buffer.from(offset + SECRET).toString('base64').slice(4, -4))]

/**
 * Checks that guarded routes work under the tracer, and that the spans include the guard's calls but no response body. readExport
 * returns all spans so far as text.
 */
async function checkTracer (t, readExport) {
  for (const name of ['none', 'pg', 'knex', 'drizzle', 'prisma', 'typeorm']) {
    const { open, close, insert, transact } = layers[name] ?? layers.pg
    const db = await open(1)
    t.after(() => close(db))
    await db.ready
    for (const status of [201, 402]) {
      const key = createKey()
      const guarded = guard.express({ scope: 'shop', transaction: name !== 'none' && db })
      const send = await serve(t, require('compression')({ threshold: 0 }), guarded, async (req, res) => {
        await transact(db, (tx) => insert(tx, key))
        res.status(status).json({ client_secret: SECRET })
      })
      assert.deepEqual([await send(key), await send(key), await countRows(key)], [`${status}`, `${status} replay`, Number(status === 201 || name === 'none')], name)
      assert.ok(send.last.text.includes(SECRET))
    }
  }
  await waitUntil(async () => (await readExport()).split(/(?:close|complete)_request/).length > 12)
  const exported = (await readExport()).toLowerCase()
  for (const form of ENCODED) assert.ok(!exported.includes(form.toLowerCase()), form)
}

module.exports = { checkTracer }
