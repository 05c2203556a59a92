import express from 'express'
import pg from 'pg'
import { Guard, Verdict } from 'payonce'
import * as provider from './provider.mjs'

const STATUSES = { ordered: 201, unpaid: 402, unavailable: 409, refunded: 409, pending: 503 }
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL }).on('error', console.error)
const guard = new Guard({ settingsFrom: pool })
const scope = (req) => req.get('X-User') // stands for your authentication
const getCustomer = (req) => req.get('X-Customer') // stands for the provider's customer ID in that buyer's account
export const app = express().use(express.json())

app.post('/orders', guard.express({ scope, transaction: pool }), async (req, res) => {
  const { rows: [order] } = await req.claim.tx.query(`INSERT INTO orders (buyer, sku, amount)
    SELECT $1, sku, price FROM products WHERE sku = $2 RETURNING id`, [scope(req), req.body.sku])
  res.status(order ? 201 : 404).json({ order: order?.id })
})

// Express would respond with the status of an SDK's error, such as 429, and the guard would store that as final.
function hideStatus (cause) {
  throw new Error(`the provider gave no result: ${cause.message}`, { cause })
}

// An attempt is a claim or a doubt.
const lookUp = (attempt, customer) =>
  provider.findCharges(attempt.reference('charge'), attempt.firstAttemptAt, customer).catch(hideStatus)
const describe = (order, result) => ({ status: STATUSES[result], body: { order, result } })

async function record (tx, order, charges, isLate) {
  const values = [order, charges.map((c) => c.id), charges.map((c) => c.status), isLate]
  return (await tx.query('SELECT record_purchase($1, $2, $3, $4) AS result', values)).rows[0].result
}

async function pay (claim, order, buyer, card, customer) {
  let charges = claim.recovered ? await lookUp(claim, customer) : [] // an earlier try may have charged
  if (charges.length === 0) {
    const { rows: [open] } = await claim.tx.query(`SELECT amount FROM orders JOIN products USING (sku)
      WHERE id = $1 AND buyer = $2 AND charge IS NULL AND stock > 0 FOR UPDATE OF orders`, [order, buyer])
    if (!open) return 'unavailable'
    charges = [await provider.charge(claim.reference('charge'), open.amount, card, customer).catch(hideStatus)]
  }
  return record(claim.tx, order, charges, false)
}

const note = (req) => ({ kind: 'checkout', order: req.params.order, customer: getCustomer(req) })
app.post('/orders/:order/pay', guard.express({ scope, transaction: pool, note, recovers: true }), async (req, res) => {
  const result = await pay(req.claim, req.params.order, scope(req), req.body.card, getCustomer(req))
  const { status, body } = describe(req.params.order, result)
  res.status(status).json(body)
})

const lookUpCharges = (doubt) => lookUp(doubt, doubt.note.customer)

async function settleCharges (tx, { note, response }, charges) {
  const isLate = response !== null // the buyer already has another response
  const result = await record(tx, note.order, charges, isLate)
  if (result === 'pending') return Verdict.unknown()
  return (result === 'unpaid' ? Verdict.unpaid : Verdict.paid)(describe(note.order, result))
}

async function sendRefund ({ charge, tries }) {
  const { value } = await guard.run('refunds', `${charge}:${tries}`, charge, async (claim) => {
    const status = await provider.refund(claim.reference('refund'), charge)
    if (status !== 'refunded' && status !== 'failed') throw new Error('the refund is pending')
    return status
  }, { note: { kind: 'refund', charge } })
  if (value === 'failed') console.error(`the refund of ${charge} failed on try ${tries + 1}`)
  const retry = "UPDATE refunds SET tries = tries + 1, due_at = now() + '1 hour'"
  const sql = value === 'refunded' ? 'DELETE FROM refunds' : retry
  await pool.query(`${sql} WHERE charge = $1 AND tries = $2`, [charge, tries])
}

const lookUpRefund = (doubt) => provider.findRefund(doubt.reference('refund'), doubt.note.charge)
const settleRefund = (tx, doubt, value) =>
  ({ refunded: Verdict.paid({ value }), failed: Verdict.unpaid({ value }) })[value] ?? Verdict.unknown()

export async function finishPayments () {
  await guard.reconcile(pool, lookUpCharges, settleCharges, { match: { kind: 'checkout' } })
  await guard.reconcile(pool, lookUpRefund, settleRefund, { match: { kind: 'refund' } })
  const due = await pool.query(`SELECT charge, tries FROM refunds LEFT JOIN orders USING (charge)
    WHERE due_at <= now() AND orders.id IS NULL`)
  for (const refund of due.rows) await sendRefund(refund).catch(console.error)
  await guard.purge()
}
