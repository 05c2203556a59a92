// Uses 0.10.0's recipe for a transaction in middleware. Do not adapt this program to later versions.
import express from 'express'
import pg from 'pg'
import { Guard } from 'payonce'

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL }).on('error', console.error)
const guard = new Guard({ settingsFrom: pool })

const useGuardTransaction = (req, res, next) => {
  req.db = req.claim.tx
  next()
}

express()
  .use(express.json())
  .post('/orders', guard.express({ scope: () => 'shop', transaction: pool }), useGuardTransaction, async (req, res) => {
    await req.db.query('INSERT INTO orders VALUES ($1)', [req.get('X-Order')])
    res.status(201).json({})
  })
  .listen(Number(process.env.PORT), '127.0.0.1')
