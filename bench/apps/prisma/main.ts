// Express with Prisma.

import { Idempotency } from '@node-idempotency/core'
import { RedisStorageAdapter } from '@node-idempotency/storage-adapter-redis'
import { PrismaPg } from '@prisma/adapter-pg'
import express, { type Request, type Response } from 'express'
import { Guard } from 'payonce'
import { type Prisma, PrismaClient } from './generated/client'

const connectionString = process.env.DATABASE_URL

function connect (): PrismaClient {
  const adapter = new PrismaPg({ connectionString, idleTimeoutMillis: 0 })
  // A busy machine can exceed Prisma's default timeouts.
  return new PrismaClient({ adapter, transactionOptions: { maxWait: 60000, timeout: 60000 } })
}

// The guard wraps the methods of the Prisma client that it is given, so the unguarded routes use a separate client.
const guarded = connect()
const plain = connect()
const guard = new Guard({ connectionString })
const redis = new RedisStorageAdapter({ url: process.env.REDIS_URL })
const peer = new Idempotency(redis)
const app = express().use(express.json())

async function insertOrder (db: Prisma.TransactionClient, req: Request): Promise<{ id: number }> {
  return await db.order.create({ data: { orderId: req.body.order_id }, select: { id: true } })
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

app.post('/peer', async (req, res) => {
  const request = { method: req.method, path: req.path, headers: req.headers, body: req.body }
  let response = await peer.onRequest(request)
  if (response === undefined) {
    response = { body: await plain.$transaction((tx) => insertOrder(tx, req)) }
    await peer.onResponse(request, response)
  }
  res.status(201).json(response.body)
})

const connecting = process.env.REDIS_URL ? redis.connect() : Promise.resolve()
connecting.then(() => {
  // Turn off the keep-alive timeout, so that connections stay open while the other apps are measured.
  app.listen(Number(process.env.PORT), '127.0.0.1').keepAliveTimeout = 0
})
