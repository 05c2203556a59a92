'use strict'
// The fault matrix's shop in Express. ../README.md describes its routes.
/** @import { Claim } from 'payonce' */

const express = require('express')
const { Guard } = require('payonce')
const { Pool } = require('pg')
const { addCheckout } = require('./checkout')
const { callProvider, reportJob } = require('./shop')

const { DATABASE_URL: connectionString, POOL_SIZE, PORT } = process.env
const INSERT = 'INSERT INTO orders (order_id) VALUES ($1)'
const INSERT_ONCE = `INSERT INTO orders (order_id)
  SELECT $1::text WHERE NOT EXISTS (SELECT FROM orders WHERE order_id = $1)`

const pool = new Pool({ connectionString, max: Number(POOL_SIZE), connectionTimeoutMillis: 2000 })
pool.on('error', (error) => console.warn(error.message))
const guard = new Guard({ connectionString })
const forms = {
  default: {},
  recovers: { recovers: true },
  transaction: { transaction: pool },
  'transaction-recovers': { transaction: pool, recovers: true }
}

/**
 * @param {string} form @param {Claim} claim @param {{ order_id: string, write_first: boolean }} body
 * @param {Claim['tx']} db
 */
async function buy (form, claim, { order_id: order, write_first: writeFirst }, db = pool) {
  const write = () => db.query(form === 'recovers' ? INSERT_ONCE : INSERT, [order])
  if (writeFirst) await write()
  const isCharged = forms[form].recovers && claim.recovered && (await callProvider('GET', { order })).status === 200
  if (!isCharged) await callProvider('POST', { order, key: claim.downstreamKey })
  if (!writeFirst) await write()
  return order
}

const app = express().use(express.json(), async (req, res, next) => {
  if (req.get('X-Login') === 'query') await pool.query('SELECT 1')
  if (req.get('X-Timeout')) setTimeout(() => res.headersSent || res.sendStatus(504), req.get('X-Timeout') * 1000)
  next()
})
for (const form of Object.keys(forms)) {
  const options = { lease: 4, ...forms[form] }
  app.post(`/routes/${form}`, guard.express({ scope: 'shop', ...options }), async (req, res) => {
    const order = await buy(form, req.claim, req.body, req.get('X-Timeout') && req.claim.tx)
    if (!res.headersSent) res.status(201).json({ order_id: order })
  })
  app.post(`/jobs/${form}`, async ({ body }, res) => {
    const job = guard.run('shop', body.order_id, body.order_id, (claim) => buy(form, claim, body), options)
    res.json({ outcome: (await reportJob(job)).outcome })
  })
}
addCheckout(app, guard, pool)
app.post('/occupy', async (req, res) => {
  await pool.query('SELECT pg_advisory_xact_lock_shared(1)')
  res.sendStatus(204)
})

const server = app.listen(Number(PORT), '127.0.0.1')
process.once('SIGTERM', () => {
  server.close()
  pool.end()
})
