// Example code of a TypeScript user, which clients/node/lint.sh type-checks. The NestJS app covers the types for Prisma.
import { drizzle } from 'drizzle-orm/node-postgres'
import express from 'express'
import knex, { type Knex } from 'knex'
import { type Claim, Guard, InProgressError, Verdict, once, outsideTransaction, storeResponses } from 'payonce'
import { createClaim, createDoubt, reset, useStandIn } from 'payonce/testing'
import pg from 'pg'
import { DataSource, type EntityManager } from 'typeorm'

const guard = new Guard({ connectionString: process.env.DATABASE_URL, max: 20 })
express().use(storeResponses).post('/orders/:id', guard.express({ scope: (req) => req.get('X-User'), transaction: true }), async (req, res) => {
  const { rows } = await req.claim.tx.query<{ id: string }>('SELECT $1 AS id', [req.params.id.toUpperCase()])
  res.json([rows[0].id, req.claim.downstreamKey])
})

const [pool, db, builder, source] = [new pg.Pool(), drizzle(''), knex({}), new DataSource({ type: 'postgres' })]
for (const transaction of [pool, db, builder, source]) {
  new Guard({ settingsFrom: transaction }).express({
    scope: 'shop',
    transaction,
    durableClaim: true,
    key: (req) => req.body.request_no,
    optional: true,
    classify: ({ body }) => JSON.parse(body.toString()).code === 500 ? 'unknown' : undefined
  })
}
const event = { scope: 'queue', key: '1' }
await builder.transaction((tx) => once(tx, event))
await db.transaction((tx) => once(tx, event))
await source.transaction((manager) => once(manager, event))
await once(await pool.connect(), event)
await outsideTransaction(() => pool.query('SELECT 1')).then(({ rows }) => rows)
export const listOrders = (claim: Claim<Knex.Transaction>) => claim.tx('orders').select()

interface LoggedIn extends express.Request { user: { tenant: string, id: number } }
new Guard({ pool, claimTimeout: 10 }).express({ scope: (req: LoggedIn) => [req.user.tenant, req.user.id], transaction: async () => source, fingerprint: (req) => req.body.order })
useStandIn({ tx: {} })()
createClaim<EntityManager>({ tx: source.manager, recovered: true }).tx.getRepository('order')
await reset(guard)

const paid = await guard.run(['acme', 7], 'payout-1', { amount: 5 }, async ({ downstreamKey }) => ({ id: downstreamKey, at: new Date() }), { recovers: true, wait: 5 })
export const stored: { id: string, at: string } = paid.value
export const nothing: null = (await guard.run('jobs', '1', null, async (claim: Claim<Knex.Transaction>) => { await claim.tx('orders').del() }, { transaction: builder })).value
export const findDelay = (error: unknown) => error instanceof InProgressError ? error.retryAfter : 0

guard.express({ scope: 'shop', note: (req: LoggedIn) => ({ user: req.user.id }) })
await guard.reconcile(builder, (doubt) => [doubt.reference('charge')], async (tx: Knex.Transaction, doubt, ids) => {
  await tx('orders').insert({ user: doubt.note.user, charge: ids[0].toLowerCase() })
  return Verdict.paid({ status: 201 })
})
await guard.confirmPaid(pool, 'shop', '1', (tx) => tx.query('SELECT').then(() => Verdict.paid({ value: 1 })))
export const amount: number = createDoubt({ note: { amount: 5 } }).note.amount

// @ts-expect-error settle must return a verdict
await guard.reconcile(pool, () => {}, () => {})
// @ts-expect-error there is no such comparison
guard.express({ scope: 'shop', fingerprint: 'xml' })
// @ts-expect-error scope is required
guard.express({})
// @ts-expect-error a connection string is not a data layer
guard.express({ scope: 'shop', transaction: 'postgres://' })
// @ts-expect-error there is no such result
guard.express({ scope: 'shop', classify: () => 'declined' })
