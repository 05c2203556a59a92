'use strict'
// A shop with the two recipes of docs/browsers.md: a plain form at /form/ORDER, and a script at /fetch/ORDER.

const { randomUUID } = require('node:crypto')
const express = require('express')
const { Guard } = require('payonce')
const { createTable, authenticate, charge, findCharge, pool } = require('./shop')

const guard = new Guard({ settingsFrom: pool })
const app = express().use(authenticate, express.urlencoded(), express.json())
const scope = (req) => req.user

const QUANTITY = '<label>Tickets <input name="quantity" type="number" min="1" value="1" required></label>'
/** @param {string} content */
const renderPage = (content) => `<!doctype html><html lang="en"><title>Tickets</title><main>${content}</main></html>`

app.get('/', (req, res) => {
  res.send(renderPage(`<a href="/form/${randomUUID()}">Pay with a form</a> or <a href="/fetch/${randomUUID()}">with fetch</a>`))
})

app.get('/form/:order', async (req, res) => {
  const paid = await findCharge(scope(req), req.params.order)
  res.set('Cache-Control', 'no-store')
  res.send(renderPage(paid ? `<p role="status">Paid for ${paid.quantity}.</p>` : `
    <p role="status">${req.query.declined ? 'Declined.' : ''}</p>
    <form method="post" action="?">
      <input type="hidden" name="key" value="${randomUUID()}">
      ${QUANTITY} <button>Pay</button>
    </form>`))
})

app.post('/form/:order',
  guard.express({ scope, key: (req) => req.body?.key, wait: 10 }),
  async (req, res) => {
    const paid = await charge(scope(req), req.params.order, req.body.quantity, req.claim.downstreamKey)
    res.redirect(303, paid ? req.path : `${req.path}?declined=1`)
  })

app.get('/fetch/:order', (req, res) => {
  res.set('Cache-Control', 'no-store')
  res.send(renderPage(`
    <p role="status"></p>
    <form data-user="${scope(req)}" data-order="/orders/${encodeURIComponent(req.params.order)}">${QUANTITY} <button>Pay</button></form>
    <script src="/pay.js"></script>`))
})

app.get('/pay.js', (req, res) => res.sendFile('pay.js', { root: __dirname }))

app.get('/orders/:order', async (req, res) => {
  res.set('Cache-Control', 'no-store').json({ paid: await findCharge(scope(req), req.params.order) })
})

app.post('/orders/:order', guard.express({ scope, wait: 10 }), async (req, res) => {
  const paid = await charge(scope(req), req.params.order, req.body?.quantity, req.claim.downstreamKey)
  res.status(paid ? 201 : 402).json({ paid })
})

createTable().then(() => app.listen(Number(process.env.PORT ?? 8000), '127.0.0.1'))
