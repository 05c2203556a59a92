'use strict'
// Tests that a success is stored as it leaves an Express application, and not before.

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { readFileSync } = require('node:fs')
const { connect } = require('node:net')
const { describe, test } = require('node:test')
const compression = require('compression')
const cors = require('cors')
const express = require('express')
const session = require('express-session')
const serverless = require('serverless-http')
const { Guard, storeResponses } = require('..')
const support = require('./support')

const { admin, captureLog, connectionString, createGate, createKey, createSender, passTime, serve, waitUntil } = support
const DOUBT = '409 outcome_unknown'
const PADDING = '.'.repeat(100000)
const guard = new Guard({ connectionString, claimTimeout: 60 })
const guarded = (options) => guard.express({ scope: 'shop', ...options })
const create = (req, res) => res.status(201).json({ id: createKey(), padding: PADDING })
const addSession = () => session({ secret: 'test', resave: false, saveUninitialized: true })
const readKey = async (key) => (await admin.query('SELECT * FROM guard.idempotency_keys WHERE key = $1', [key])).rows[0]
const sendTwice = async (send, key = createKey()) => [await send(key), await send(key)]

/** Returns middleware that delays one call of a response's method, as for a commit, and then calls `finish`. */
const delay = (finish, name = 'end') => (req, res, next) => {
  const original = res[name]
  res[name] = (...args) => {
    res[name] = original
    setImmediate(() => finish(res, () => original.apply(res, args), next))
    return res
  }
  next()
}
const replaceWith = (status, name) => delay((res) => res.sendStatus(status), name)

async function listen (t, app) {
  const server = app.listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return Object.assign((path) => createSender(`http://127.0.0.1:${server.address().port}${path}`), { server })
}

describe('middleware before the guard', () => {
  for (const name of ['end', 'json', 'send']) {
    test(`leaves the key in doubt if it replaces a success in res.${name}`, async (t) => {
      const countLines = captureLog(t)
      const statuses = [303, 307, 401, 402, 425, 429, 500]
      for (const status of statuses) {
        const handler = t.mock.fn(create)
        const first = (req, res, next) => handler.mock.callCount() ? next() : replaceWith(status, name)(req, res, next)
        assert.deepEqual(await sendTwice(await serve(t, first, guarded(), handler)), [`${status}`, DOUBT])
        assert.equal(handler.mock.callCount(), 1)
      }
      assert.equal(countLines(/replaced a handler's success.*storeResponses/), statuses.length)
    })

    test(`does not change how a decline is stored if it wraps res.${name}`, async (t) => {
      const send = await serve(t, delay((res, proceed) => proceed(), name), guarded(), (req, res) => {
        res.status(201)
        throw Object.assign(new Error('declined'), { status: 402 })
      })
      assert.deepEqual(await sendTwice(send), ['402', '402 replay'])
    })
  }

  const failures = {
    'raises an error that is answered with 200': ['200', delay((res, proceed, next) => next({ status: 200 }))],
    'abandons the claim': ['201', delay((res, proceed) => res.req.claim.abandon() ?? proceed())],
    'destroys the response': ['closed', delay((res) => res.destroy())],
    'destroys the socket': ['closed', delay((res) => res.req.socket.destroy())],
    'fails after writing the head': ['500 outcome_unknown', delay((res) => res.writeHead(201).status(500).end())],
    'destroys the socket after the head': ['closed', delay((res) => res.writeHead(201).req.socket.destroy())],
    'throws in res.end': ['500 outcome_unknown', (req, res, next) => {
      res.end = req.get('X-Retry') ? res.end : () => assert.fail('expected by the test')
      next()
    }]
  }
  for (const [name, [summary, middleware]] of Object.entries(failures)) {
    test(`leaves the key in doubt if it ${name}`, async (t) => {
      captureLog(t)
      const [send, key] = [await serve(t, middleware, guarded(), create), createKey()]
      assert.equal(await send(key).catch(() => 'closed'), summary)
      const retry = await serve(t, guarded(), create)
      await waitUntil(async () => await retry(key) !== '409 key_in_progress')
      assert.equal(await retry(key), DOUBT)
    })
  }

  test('may change one success into another, and may pass on a success that classify chose', async (t) => {
    assert.deepEqual(await sendTwice(await serve(t, replaceWith(202), guarded(), create)), ['202', '202 replay'])
    const decline = (req, res) => res.sendStatus(402)
    const send = await serve(t, compression(), guarded({ classify: () => 'success' }), decline)
    assert.deepEqual(await sendTwice(send), ['402', '402 replay'])
  })

  test('keeps the lease renewed while it holds a success, for at most ten leases', async (t) => {
    captureLog(t)
    const [held, key] = [createGate(), createKey()]
    const first = (await serve(t, delay(held.open), guarded({ lease: 1 }), create))(key).catch(() => 'closed')
    await held
    const { lease_until: initial } = await readKey(key)
    await waitUntil(async () => (await readKey(key)).lease_until > initial)
    assert.deepEqual([await first, await (await serve(t, guarded(), create))(key)], ['closed', DOUBT])
  })

  test('does not affect a route with a transaction', async (t) => {
    captureLog(t)
    const key = createKey()
    assert.equal(await (await serve(t, replaceWith(500), guarded({ transaction: admin }), create))(key), '500')
    assert.equal((await readKey(key)).response_status, 201)
  })
})

for (const name of ['end', 'json', 'send']) {
  test(`middleware after the guard leaves the key in doubt if it replaces a success in res.${name}`, async (t) => {
    captureLog(t)
    for (const status of [303, 401, 402, 429]) {
      const handler = t.mock.fn(create)
      const send = await serve(t, guarded(), replaceWith(status, name), handler)
      assert.deepEqual([await sendTwice(send), handler.mock.callCount()], [[`${status}`, DOUBT], 1])
    }
    const pass = delay((res, proceed) => proceed(), name)
    assert.deepEqual(await sendTwice(await serve(t, guarded(), pass, create)), ['201', '201 replay'])
    const decline = (req, res) => res.status(402).json({})
    assert.deepEqual(await sendTwice(await serve(t, guarded(), pass, decline)), ['402', '402 replay'])
  })
}

for (const name of ['end', 'redirect']) {
  test(`a redirect is stored only if a wrapper of res.${name} lets it lead to the same place`, async (t) => {
    captureLog(t)
    const thank = (req, res) => res.redirect(303, '/thank you')
    const fail = (respond) => delay((res, proceed) => res.statusCode === 409 ? proceed() : respond(res), name)
    const cases = [
      [delay((res, proceed) => proceed(), name), '303', '303 replay'],
      [fail((res) => res.redirect(303, '/error')), '303', DOUBT],
      [fail((res) => res.sendStatus(429)), '429', DOUBT]
    ]
    for (const [middleware, ...expected] of cases) {
      assert.deepEqual(await sendTwice(await serve(t, middleware, guarded(), thank)), expected)
      assert.deepEqual(await sendTwice(await serve(t, guarded(), middleware, thank)), expected)
    }
  })
}

describe('compression, CORS and sessions', () => {
  const start = (t, handler, options) => serve(t, cors(), compression(), addSession(), guarded(options), handler)

  test('apply to a response and to its replay, and are not stored', async (t) => {
    const [send, key, texts, cookies] = [await start(t, create), createKey(), new Set(), new Set()]
    for (const [summary, encoding] of [['201', 'gzip'], ['201 replay', 'br'], ['201 replay', 'identity']]) {
      assert.equal(await send(key, { headers: { 'Accept-Encoding': encoding } }), summary)
      const { headers, text } = send.last
      assert.equal(headers.get('Content-Encoding') ?? 'identity', encoding)
      assert.deepEqual([headers.get('Access-Control-Allow-Origin'), headers.getSetCookie().length], ['*', 1])
      texts.add(text)
      cookies.add(headers.get('Set-Cookie'))
    }
    assert.deepEqual([[...texts], cookies.size], [[String((await readKey(key)).response_body)], 3])
  })

  test('send nothing until the success is stored', async (t) => {
    const [key, client] = [createKey(), await admin.connect()]
    t.after(() => client.release(true))
    let socket
    const send = await start(t, async (req, res) => {
      socket = req.socket
      await client.query('BEGIN')
      await client.query('SELECT FROM guard.idempotency_keys WHERE key = $1 FOR UPDATE', [key])
      create(req, res)
    })
    const first = send(key)
    const waiting = 'SELECT FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))'
    await waitUntil(async () => (await admin.query(waiting, [client.processID])).rowCount > 0)
    assert.equal(socket.bytesWritten, 0)
    await client.query('COMMIT')
    assert.equal(await first, '201')
  })

  test("give way to the response of an attempt that took the key over, without the loser's headers", async (t) => {
    captureLog(t)
    const key = createKey()
    const send = await start(t, async (req, res) => {
      if (req.claim.recovered) return res.status(202).send('second')
      await passTime(key, '2 hours')
      await send(key)
      create(req, res.location('/first'))
    }, { recovers: true, lease: 3600 })
    assert.deepEqual([await send(key), send.last.text], ['202 replay', 'second'])
    const { headers } = send.last
    assert.deepEqual([headers.get('Location'), headers.get('Access-Control-Allow-Origin')], [null, '*'])
  })

  test('keep the success of a handler that throws after it has responded', async (t) => {
    captureLog(t)
    const app = express().use(compression(), addSession()).post('/', guarded(), (req, res) => {
      create(req, res)
      throw new Error('expected by the test')
    })
    const send = (await listen(t, app))('/')
    assert.deepEqual(await sendTwice(send), ['201', '201 replay'])
  })

  test('keep the success of a client that has left', async (t) => {
    const [key, started] = [createKey(), createGate()]
    const send = await start(t, async (req, res) => {
      started.open()
      await waitUntil(() => req.socket.destroyed)
      create(req, res)
    })
    const socket = connect(new URL(send.url).port, '127.0.0.1')
    const headers = `Host: shop\r\nAccept-Encoding: gzip\r\nIdempotency-Key: ${key}\r\nContent-Length: 2`
    socket.write(`POST / HTTP/1.1\r\n${headers}\r\n\r\n{}`)
    await started
    socket.resetAndDestroy()
    await waitUntil(async () => await send(key) !== '409 key_in_progress')
    assert.equal(await send(key), '201 replay')
  })
})

describe('storeResponses', () => {
  test('stores a success at the innermost marker, also after the guard', async (t) => {
    for (const name of ['end', 'json']) {
      for (const inside of [[storeResponses, addSession(), guarded()], [guarded(), storeResponses]]) {
        const key = createKey()
        assert.equal(await (await serve(t, storeResponses, replaceWith(303, name), ...inside, create))(key), '303')
        assert.equal((await readKey(key)).response_status, name === 'end' ? 201 : 303)
      }
    }
  })

  test('still waits for the middleware after it', async (t) => {
    captureLog(t)
    const key = createKey()
    assert.equal(await (await serve(t, compression(), storeResponses, replaceWith(500), guarded(), create))(key), '500')
    assert.equal(await (await serve(t, guarded(), create))(key), DOUBT)
  })

  test('is needed before a handler runs behind middleware on a serverless adapter', async (t) => {
    const [countLines, handler] = [captureLog(t), t.mock.fn(create)]
    const send = async (key, ...middleware) => {
      const app = express().post('/', ...middleware, guarded(), handler)
      const event = { httpMethod: 'POST', path: '/', headers: { 'Idempotency-Key': key } }
      return (await serverless(app)(event, {})).statusCode
    }
    const [passed, failed] = [createKey(), createKey()]
    assert.deepEqual([await send(passed, addSession()), handler.mock.callCount()], [500, 0])
    assert.equal(countLines(/add app.use\(storeResponses\)/), 1)
    for (let i = 0; i < 2; i++) assert.equal(await send(passed, storeResponses, compression(), addSession()), 201)
    assert.deepEqual([await send(failed, storeResponses, replaceWith(500)), await send(failed)], [500, 409])
    assert.equal(handler.mock.callCount(), 2)
  })
})

test('with the timeout of docs/express.md, a handler that finishes late is replayed', async (t) => {
  const [recipe] = /^server\.setTimeout.*/m.exec(readFileSync(`${__dirname}/../docs/express.md`, 'utf8'))
  const [started, finish, key] = [createGate(), createGate(), createKey()]
  const handler = t.mock.fn((req, res) => started.open(req.socket) ?? finish.then(() => create(req, res)))
  const to = await listen(t, express().use(compression(), addSession()).post('/', guarded({ recovers: true }), handler))
  new Function('server', recipe)(to.server)
  const [send, first] = [to('/'), assert.rejects(to('/')(key), /fetch failed/)]
  assert.equal((await started).timeout, 30000)
  await started.then((socket) => socket.setTimeout(1)).then(() => first)
  assert.equal(await send(key), '409 key_in_progress')
  finish.open()
  await waitUntil(async () => await send(key) !== '409 key_in_progress')
  assert.deepEqual([await send(key), handler.mock.callCount()], ['201 replay', 1])
})

test("a handler's 307 or 308 is stored, and a router's own releases the key", async (t) => {
  captureLog(t)
  for (const status of [307, 308]) {
    const handler = t.mock.fn(create)
    const removeSlash = (req, res, next) => req.path === '/orders/' ? res.redirect(status, '/orders') : next()
    const to = await listen(t, express().use(guarded(), removeSlash)
      .post('/orders', handler)
      .post('/paid', (req, res) => res.redirect(status, '/thanks'))
      .post('/failed', () => assert.fail('expected by the test'))
      .use((error, req, res, next) => res.headersSent ? next(error) : res.redirect(status, '/sorry')))
    const key = createKey()
    assert.equal(await to('/orders/')(key), `${status}`)
    assert.deepEqual([...await sendTwice(to('/orders'), key), handler.mock.callCount()], ['201', '201 replay', 1])
    assert.deepEqual(await sendTwice(to('/paid')), [`${status}`, `${status} replay`])
    assert.deepEqual(await sendTwice(to('/failed')), [`${status}`, DOUBT])
  }
})
