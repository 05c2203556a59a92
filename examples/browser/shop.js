'use strict'
// A placeholder for your login and your payment provider.
/** @import { RequestHandler } from 'express' */
/** @typedef {{ quantity: number } | null} Charge */

const { randomUUID } = require('node:crypto')
const { setTimeout: sleep } = require('node:timers/promises')
const { Pool } = require('pg')

const pool = new Pool({ connectionString: process.env.DATABASE_URL })

const createTable = () => pool.query('CREATE TABLE IF NOT EXISTS public.ticket_charges (buyer text, order_id text, quantity int, reference text)')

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

module.exports = { authenticate, charge, createTable, findCharge, pool }
