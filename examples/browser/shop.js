'use strict'
// A placeholder for your login, your orders and your payment provider.
/** @import { RequestHandler } from 'express' */
/** @typedef {{ quantity: number } | null} Charge */
/** @typedef {{ buyer: string, id: string, paid: number | null, declines: number }} Order */

const { randomUUID } = require('node:crypto')
const { readFileSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')
const { Pool } = require('pg')

const pool = new Pool({ connectionString: process.env.DATABASE_URL })

const createTables = () => pool.query(readFileSync(require.resolve('./tables.sql'), 'utf8'))

/** @type {RequestHandler} Gives each browser a random user ID. */
const authenticate = (req, res, next) => {
  const user = /(?:^|; )user=([0-9a-f-]{36})/.exec(req.get('Cookie') ?? '')?.[1] ?? randomUUID()
  res.cookie('user', user, { httpOnly: true, sameSite: 'lax' })
  Object.assign(req, { user })
  return next()
}

/**
 * A fake provider that takes a second, and declines anything but one to five tickets. It does not de-duplicate, so that a duplicate
 * call shows up as an extra row.
 * @type {(user: string, order: unknown, quantity: unknown, key: string) => Promise<Charge>}
 */
async function charge (user, order, quantity, key) {
  await sleep(1000)
  if (![1, 2, 3, 4, 5].includes(Number(quantity))) return null
  const { rows } = await pool.query('INSERT INTO public.ticket_charges VALUES ($1, $2, $3, $4) RETURNING quantity', [user, order, Number(quantity), key])
  return rows[0]
}

/** @type {(user: string, order: unknown) => Promise<Charge>} */
async function findCharge (user, order) {
  const { rows } = await pool.query('SELECT quantity FROM public.ticket_charges WHERE buyer = $1 AND order_id = $2', [user, order])
  return rows[0] ?? null
}

/** @type {(buyer: string, id: unknown) => Promise<Order>} */
async function loadOrder (buyer, id) {
  const query = 'SELECT paid, declines FROM public.ticket_orders WHERE buyer = $1 AND order_id = $2'
  const { rows } = await pool.query(query, [buyer, id])
  return { buyer, id, paid: null, declines: 0, ...rows[0] }
}

/** @type {(order: Order) => Promise<unknown>} */
const saveOrder = ({ buyer, id, paid, declines }) => pool.query(`
  INSERT INTO public.ticket_orders (buyer, order_id, paid, declines) VALUES ($1, $2, $3, $4)
  ON CONFLICT (buyer, order_id) DO UPDATE SET paid = $3, declines = $4`, [buyer, id, paid, declines])

/** @type {(buyer: string, order: unknown) => Promise<boolean>} Returns false if the order is already reserved. */
async function reserveOrder (buyer, order) {
  const query = 'INSERT INTO public.ticket_reservations VALUES ($1, $2) ON CONFLICT DO NOTHING'
  return (await pool.query(query, [buyer, order])).rowCount === 1
}

/** @type {(buyer: string, order: unknown) => Promise<unknown>} */
const freeOrder = (buyer, order) =>
  pool.query('DELETE FROM public.ticket_reservations WHERE buyer = $1 AND order_id = $2', [buyer, order])

module.exports = { authenticate, charge, createTables, findCharge, freeOrder, loadOrder, pool, reserveOrder, saveOrder }
