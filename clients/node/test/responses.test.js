'use strict'
// Tests the forms of the guard's own responses and of replays.

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { request } = require('node:http')
const { text } = require('node:stream/consumers')
const { test } = require('node:test')
const { brotliCompressSync, deflateSync, gzipSync } = require('node:zlib')
const { Guard } = require('..')
const { layers, subclassedPrisma } = require('./layers')
const { admin, captureLog, connectionString, createKey, serve } = require('./support')

const guard = new Guard({ connectionString, claimTimeout: 60 })

/** Sends exactly these headers, which fetch does not allow. */
const post = async (url, headers) => (await once(request(url, { method: 'POST', headers }).end('{}'), 'response'))[0]

test('only a page navigation gets a refusal as HTML, and a mismatch says that its key is in doubt', async (t) => {
  captureLog(t)
  const [send, key] = [await serve(t, guard.express({ scope: 'shop' }), (req, res) => res.sendStatus(500)), createKey()]
  assert.deepEqual([await send(key), await send(key, { body: '1' })], ['500', '422 key_reused'])
  assert.match(send.last.text, /may have done its work/)
  const Accept = 'text/html,application/xhtml+xml,*/*;q=0.8'
  for (const [headers, isPage] of [
    [{ 'Sec-Fetch-Mode': 'navigate' }, true], [{ Accept }, true],
    [{ 'Sec-Fetch-Mode': 'cors', Accept }, false], [{ Accept: 'text/html, image/gif' }, false], [{}, false]
  ]) {
    const response = await post(send.url, { ...headers, 'Idempotency-Key': key })
    const { 'retry-after': delay, 'content-type': type } = response.headers
    assert.deepEqual([response.statusCode, delay, type.startsWith('text/html')], [409, '60', isPage])
    assert.match(await text(response),
      isPage ? /^<!doctype.*Do not start again.*outcome_unknown/ : /^\{.*outcome_unknown/)
  }
})

test('htmlRefusals: false keeps the JSON for a page navigation', async (t) => {
  const route = new Guard({ pool: admin, htmlRefusals: false }).express({ scope: 'shop' })
  const response = await post((await serve(t, route)).url, { 'Sec-Fetch-Mode': 'navigate' })
  assert.equal(JSON.parse(await text(response)).code, 'idempotency_key_missing')
})

test('a header that repeats one key runs the handler once', async (t) => {
  const clients = [layers.pg, layers.prisma, subclassedPrisma].map(({ open, close }) => {
    const db = open(1)
    t.after(() => close(db))
    return db
  })
  for (const transaction of [undefined, true, ...clients]) {
    const [k, keys] = [createKey(), []]
    const route = guard.express({ scope: 'shop', transaction })
    const send = await serve(t, route, (req, res) => res.status(201).json(keys.push(req.claim.key)))
    for (const [header, summary] of [
      [`${k}, ${k}`, '201'], [k, '201 replay'], [`${k},${k} ,${k}`, '201 replay'],
      [`"${k}2, ${k}2"`, '201'], [`${k}2, ${k}2`, '201 replay'], // a stored key may be the whole header
      [`${k},a`, '201'], [`${k},a`, '201 replay']
    ]) assert.equal(await send(header), summary, header)
    assert.deepEqual(keys, [k, `${k}2, ${k}2`, `${k},a`])
  }
})

test('a replay is decoded as its client reads it', async (t) => {
  const gigabyte = Buffer.concat(Array(64).fill(gzipSync(Buffer.alloc(16 << 20, 'paid'))))
  const bodies = { gzip: gigabyte, deflate: deflateSync('paid'), br: brotliCompressSync('paid') }
  for (const [encoding, body] of Object.entries(bodies)) {
    const guarded = guard.express({ scope: 'shop', limit: 16 << 20, store: ['Content-Length'] })
    const { url } = await serve(t, guarded, (req, res) => res.set('Content-Encoding', encoding).send(body))
    const headers = { 'Idempotency-Key': createKey() }
    await post(url, headers).then((response) => response.destroy())
    const replay = await post(url, headers)
    assert.deepEqual([replay.headers['content-encoding'], replay.headers['content-length']], [undefined, undefined])
    assert.match(String(await once(replay, 'data')), /^paid/)
    replay.destroy()
  }
  assert.ok(process.resourceUsage().maxRSS < 512 * 1024, 'the process stays below 512 MB')
})

test('a file name in UTF-8 keeps its bytes in the response and in its replay', async (t) => {
  const disposition = Buffer.from('attachment; filename="上海发票.pdf"').toString('latin1')
  for (const length of [{}, { 'Content-Length': 3 }]) {
    const { url } = await serve(t, guard.express({ scope: 'shop' }), (req, res) =>
      res.writeHead(201, { 'Content-Disposition': disposition, ...length }).end(Buffer.from('PDF')))
    const headers = { 'Idempotency-Key': createKey() }
    for (const replayed of [null, 'true']) {
      const response = await fetch(url, { method: 'POST', headers })
      assert.equal(response.headers.get('Idempotency-Replayed'), replayed)
      assert.equal(response.headers.get('Content-Disposition'), disposition)
      assert.equal(await response.text(), 'PDF')
    }
  }
})
