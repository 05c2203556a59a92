// Express with Prisma.

import { Idempotency } from '@node-idempotency/core'
import { RedisStorageAdapter } from '@node-idempotency/storage-adapter-redis'
import { PrismaPg } from '@prisma/adapter-pg'
import express, { type Request, type Response } from 'express'
import { Guard } from 'payonce'
import { Pool } from 'pg'
import { type Prisma, PrismaClient } from './generated/client'

const connectionString = process.env.DATABASE_URL

function connect (pool: ConstructorParameters<typeof PrismaPg>[0], options?: ConstructorParameters<typeof PrismaPg>[1]): PrismaClient {
  // A busy machine can exceed Prisma's default timeouts.
  return new PrismaClient({ adapter: new PrismaPg(pool, options), transactionOptions: { maxWait: 60000, timeout: 60000 } })
}

// The guard wraps the methods of the Prisma client that it is given, so the unguarded routes use a separate client.
// The floor routes imitate the cheapest possible guard by writing to the table floor_keys. Their statements have names,
// because the pg driver reuses a prepared statement only if it has a name.
const settings = { connectionString, idleTimeoutMillis: 0 }
const guarded = connect(settings)
const pool = new Pool(settings)
const plain = connect(pool, { statementNameGenerator: ({ sql }) => sql.includes('floor_keys') ? 'store_in_transaction' : '' })
const guard = new Guard({ connectionString })
const redis = new RedisStorageAdapter({ url: process.env.REDIS_URL })
const peer = new Idempotency(redis)
const app = express().use(express.json())

async function insertOrder (db: Prisma.TransactionClient, req: Request): Promise<{ id: number }> {
  return await db.order.create({ data: { orderId: req.body.order_id }, select: { id: true } })
}

async function claimFloorKey (req: Request): Promise<void> {
  await pool.query({ name: 'claim', text: 'INSERT INTO floor_keys (key) VALUES ($1)' }, [req.body.order_id])
}

async function createUnguarded (req: Request, res: Response): Promise<void> {
  res.status(201).json(await plain.$transaction((tx) => insertOrder(tx, req)))
}

async function createInTransaction (req: Request, res: Response): Promise<void> {
  res.status(201).json(await insertOrder(guarded, req))
}

function scope (req: Request): string | undefined {
  return req.get('Authorization')
}

app.post('/unguarded', createUnguarded)
app.post('/transaction', guard.express({ scope, transaction: guarded }), createInTransaction)
app.post('/separate', guard.express({ scope }), createUnguarded)

const note = (req: Request): object => ({ kind: 'checkout', order: req.body.order_id })
app.post('/checkout', guard.express({ scope, transaction: guarded, note, recovers: true }), async (req, res) => {
  req.claim.reference('charge')
  await createInTransaction(req, res)
})

for (const [path, db] of Object.entries({ '/unguarded-read': plain, '/transaction-read': guarded })) {
  app.get(path, async (_req, res) => { res.json(await db.order.findUnique({ where: { id: 1 } }) !== null) })
}

app.post('/transaction-floor', async (req, res) => {
  await claimFloorKey(req)
  res.status(201).json(await plain.$transaction(async (tx) => {
    const order = await insertOrder(tx, req)
    await tx.$executeRaw`UPDATE floor_keys SET body = ${Buffer.from(JSON.stringify(order))} WHERE key = ${req.body.order_id}`
    return order
  }))
})

app.post('/separate-floor', async (req, res) => {
  await claimFloorKey(req)
  const order = await plain.$transaction((tx) => insertOrder(tx, req))
  await pool.query({ name: 'store', text: 'UPDATE floor_keys SET body = $1 WHERE key = $2' }, [Buffer.from(JSON.stringify(order)), req.body.order_id])
  res.status(201).json(order)
})

app.post('/peer', async (req, res) => {
  const request = { method: req.method, path: req.path, headers: req.headers, body: req.body }
  let response = await peer.onRequest(request)
  if (response === undefined) {
    response = { body: await plain.$transaction((tx) => insertOrder(tx, req)) }
    await peer.onResponse(request, response)
  }
  res.status(201).json(response.body)
})

async function addIdempotRoute (folder: string | undefined): Promise<void> {
  if (!folder) return
  const { idempotency } = await import(`${folder}/express-middleware/index.js`)
  const { PostgresIdempotencyStore } = await import(`${folder}/postgres-store/index.js`)
  // The store creates its own table. A busy machine can exceed the library's default timeout.
  const store = new PostgresIdempotencyStore({ ...settings, connectionString: process.env.OWNER_DATABASE_URL })
  app.post('/idempot', idempotency({ store, resilience: { timeoutMs: 60000 } }), createUnguarded)
}

const connecting = process.env.REDIS_URL ? redis.connect() : Promise.resolve()
Promise.all([connecting, addIdempotRoute(process.env.IDEMPOT_FOLDER)]).then(() => {
  // Turn off the keep-alive timeout, so that connections stay open while the other apps are measured.
  app.listen(Number(process.env.PORT), '127.0.0.1').keepAliveTimeout = 0
})
