// What a TypeScript user writes. clients/lint.sh checks it.
import express from 'express'
import knex from 'knex'
import { Guard, once } from 'payonce'

const guard = new Guard({ connectionString: process.env.DATABASE_URL })
express().post('/orders/:id', guard.express({ scope: (req) => req.get('X-User'), transaction: true }), async (req, res) => {
  const { rows } = await req.claim.tx.query<{ id: string }>('SELECT $1 AS id', [req.params.id.toUpperCase()])
  res.json([rows[0].id, req.claim.downstreamKey])
})
await knex({}).transaction((tx) => once(tx, { scope: 'queue', key: '1' }))
// @ts-expect-error scope is required
guard.express({})
