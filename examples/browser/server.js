'use strict'
// A shop with the two recipes of docs/browsers.md: a plain form at /form/ORDER, and a script at /fetch/ORDER.
/** @import { Order } from './shop' */

const { randomUUID } = require('node:crypto')
const express = require('express')
const { Guard } = require('payonce')
const {
  createTables, authenticate, charge, findCharge, freeOrder, loadOrder, pool, reserveOrder, saveOrder
} = require('./shop')

const guard = new Guard({ settingsFrom: pool })
const app = express().use(authenticate, express.urlencoded(), express.json())
const scope = (req) => req.user

const QUANTITY = '<label>Tickets <input name="quantity" type="number" min="1" value="1" required></label>'
/** @param {string} content */
const renderPage = (content) => `<!doctype html><html lang="en"><title>Tickets</title><main>${content}</main></html>`

app.get('/', (req, res) => {
  res.send(renderPage(`<a href="/form/${randomUUID()}">Pay with a form</a> or <a href="/fetch/${randomUUID()}">with fetch</a>`))
})

/** @type {(order: Order) => string} */
const makeKey = (order) => `${encodeURIComponent(order.id)}-${order.declines}`

/** @type {(order: Order, message: string) => string} */
const renderForm = (order, message) => renderPage(order.paid ? `<p role="status">Paid for ${order.paid}.</p>` : `
  <p role="status">${message}</p>
  <form method="post">
    <input type="hidden" name="key" value="${makeKey(order)}">
    ${QUANTITY} <button>Pay</button>
  </form>`)

app.get('/form/:order', async (req, res) => {
  const order = await loadOrder(scope(req), req.params.order)
  res.set('Cache-Control', 'no-store').send(renderForm(order, order.declines ? 'Declined.' : ''))
})

app.post('/form/:order',
  guard.express({ scope, key: (req) => req.body?.key, fingerprint: () => 'form', wait: 10 }),
  async (req, res) => {
    const order = await loadOrder(scope(req), req.params.order)
    const quantity = Number(req.body.quantity)
    if (order.paid || req.claim.key !== makeKey(order)) { // an outdated page
      req.claim.release()
    } else if (!Number.isInteger(quantity) || quantity < 1) {
      req.claim.release()
      return res.send(renderForm(order, 'Enter a whole number greater than 0.'))
    } else {
      const paid = await charge(scope(req), order.id, quantity, req.claim.reference('charge'))
      await saveOrder(paid ? { ...order, paid: quantity } : { ...order, declines: order.declines + 1 })
    }
    return res.redirect(303, req.path)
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
  if (!await reserveOrder(scope(req), req.params.order)) { // another device is paying, or has paid
    req.claim.release()
    return res.sendStatus(409)
  }
  const paid = await charge(scope(req), req.params.order, req.body?.quantity, req.claim.reference('charge'))
  if (!paid) await freeOrder(scope(req), req.params.order)
  return res.status(paid ? 201 : 402).json({ paid })
})

createTables().then(() => app.listen(Number(process.env.PORT ?? 8000), '127.0.0.1'))
