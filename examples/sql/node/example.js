// Charges an order once, with pg. See ../README.md.
'use strict'

const { randomUUID } = require('node:crypto')
const { Pool } = require('pg')

/**
 * @param {Pool} db
 * @param {string} user
 * @param {string} key
 * @param {string} orderId
 * @returns {Promise<{status: number, headers: string, body: string}>} the response to send
 */
async function checkout(db, user, key, orderId) {
  const request = JSON.stringify({ order_id: orderId })
  const start = "CALL guard.start($1, $2, 'POST /charges', $3, $4, p_note => $3)"
  const [claim] = (await db.query(start, [user, key, request, randomUUID()])).rows
  if (claim.ticket === null) return claim
  const charge = await callProvider(orderId, claim.downstream_key)
  // One statement is one transaction, so the order and the response commit together.
  const finish = 'WITH placed AS (INSERT INTO orders VALUES ($1, $2)) SELECT * FROM guard.finish($3, 201, $4)'
  return (await db.query(finish, [orderId, charge, claim.ticket, charge])).rows[0]
}

/**
 * @param {string} order
 * @param {string} key
 * @returns {Promise<string>}
 */
async function callProvider(order, key) {
  const response = await fetch(`${process.env.PROVIDER}/charges?${new URLSearchParams({ order, key })}`, {
    method: 'POST',
    signal: AbortSignal.timeout(1000 * Number(process.env.TIMEOUT ?? 30)),
  })
  if (!response.ok) throw new Error(`the provider responded ${response.status}`)
  return (await response.text()).trim()
}

async function main() {
  const db = new Pool()
  for (let i = 0; i < 2; i++) {
    const { status, body } = await checkout(db, 'user-17', process.env.KEY, process.env.ORDER)
    console.log(`${status} ${body}`)
  }
  await db.end()
}

main()
