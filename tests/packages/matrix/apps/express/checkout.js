'use strict'
// The recommended checkout, with its reconciler and its webhook.
/** @import { Claim, Client, Doubt, Guard } from 'payonce' */
/** @typedef {{ order_id: string }} Purchase */
/** @typedef {{ id: string, order_id: string, status: string }} Charge */

const { Verdict } = require('payonce')
const { callProvider, reportJob } = require('./shop')

const STATUSES = { ordered: 201, pending: 202 }

/** @type {(order: string, result: string) => { status: number, body: object }} */
const describeResult = (order, result) => ({ status: STATUSES[result] ?? 402, body: { order_id: order, result } })

/** @type {(method: 'GET' | 'POST', claim: Claim | Doubt, purchase: Purchase) => Promise<any>} */
async function ask (method, claim, purchase) {
  const key = claim.reference('charge')
  return JSON.parse((await callProvider(method, { order: purchase.order_id, key })).text)
}

/** @type {(claim: Claim | Doubt, purchase: Purchase) => Promise<Charge[]>} */
const lookUp = async (claim, purchase) => (await ask('GET', claim, purchase)).charges ?? []

/** @type {(tx: Client, charge: Charge, hasResponse: boolean) => Promise<string>} */
const record = async (tx, { id, order_id: order, status }, hasResponse) =>
  (await tx.query('SELECT record_charge($1, $2, $3, $4) AS result', [id, order, status, hasResponse])).rows[0].result

/** @type {(claim: Claim, purchase: Purchase) => Promise<string>} */
async function checkOut (claim, purchase) {
  if (!(await claim.tx.query('SELECT is_for_sale($1) AS ok', [purchase.order_id])).rows[0].ok) return 'sold_out'
  const charge = (claim.recovered && (await lookUp(claim, purchase))[0]) || await ask('POST', claim, purchase)
  await claim.hold(claim.tx)
  return record(claim.tx, charge, false)
}

/** @type {(tx: Client, doubt: Doubt, charges: Charge[]) => Promise<Verdict>} */
async function settle (tx, { note, response }, charges) {
  const respond = (result) => note?.job ? { value: result } : describeResult(note?.order_id, result)
  if (charges.length === 0) return Verdict.unpaid(respond('unpaid'))
  if (charges.some(({ status }) => status === 'pending')) return Verdict.unknown()
  const results = []
  for (const charge of charges) results.push(await record(tx, charge, response !== null))
  return Verdict.paid(respond(results.includes('ordered') ? 'ordered' : 'refunded'))
}

/** @param {import('express').Express} app @param {Guard} guard @param {import('pg').Pool} pool */
function addCheckout (app, guard, pool) {
  for (const form of ['transaction', 'transaction-recovers']) {
    const withNote = (note) => ({ lease: 4, transaction: pool, recovers: form !== 'transaction', note })
    const guarded = guard.express({ scope: 'shop', ...withNote((req) => req.body) })
    app.post(`/checkout/routes/${form}`, guarded, async (req, res) => {
      const { status, body } = describeResult(req.body.order_id, await checkOut(req.claim, req.body))
      res.status(status).json(body)
    })
    app.post(`/checkout/jobs/${form}`, async ({ body, headers }, res) => {
      const [work, options] = [(claim) => checkOut(claim, body), withNote({ ...body, job: true })]
      res.json(await reportJob(guard.run('shop', headers['idempotency-key'], body.order_id, work, options)))
    })
  }
  app.post('/reconcile', async (req, res) => {
    res.json(await guard.reconcile(pool, (doubt) => lookUp(doubt, doubt.note), settle))
  })
  app.post('/webhook', async ({ body }, res) => {
    await guard.confirmPaid(pool, 'shop', body.key, (tx, doubt) => settle(tx, doubt, [body.charge]))
    res.sendStatus(204)
  })
}

module.exports = { addCheckout }
