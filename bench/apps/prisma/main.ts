// Express with Prisma.

import { Idempotency } from '@node-idempotency/core'
import { RedisStorageAdapter } from '@node-idempotency/storage-adapter-redis'
import { PrismaPg } from '@prisma/adapter-pg'
import express, { type Request } from 'express'
import { Guard } from 'payonce'
import { type Prisma, PrismaClient } from './generated/client'

const connectionString = process.env.DATABASE_URL

function connect (options?: ConstructorParameters<typeof PrismaPg>[1]): PrismaClient {
  const adapter = new PrismaPg({ connectionString, idleTimeoutMillis: 0 }, options)
  // A busy machine can exceed Prisma's default timeouts.
  return new PrismaClient({ adapter, transactionOptions: { maxWait: 60000, timeout: 60000 } })
}

// The guard wraps the methods of its client, so the baseline has another. Only named statements are prepared.
const guarded = connect()
const plain = connect({ statementNameGenerator: ({ sql }) => sql.includes('floor_keys') ? sql.split(' ')[0] : '' })
const guard = new Guard({ connectionString })
const redis = new RedisStorageAdapter({ url: process.env.REDIS_URL })
const peer = new Idempotency(redis)
const app = express().use(express.json())

async function insertOrder (db: Prisma.TransactionClient, req: Request): Promise<{ id: number }> {
  return await db.order.create({ data: { orderId: req.body.order_id }, select: { id: true } })
}

app.post('/unguarded', async (req, res) => {
  res.status(201).json(await plain.$transaction((tx) => insertOrder(tx, req)))
})

app.post('/floor', async (req, res) => {
  res.status(201).json(await plain.$transaction(async (tx) => {
    const order = await insertOrder(tx, req)
    await tx.$queryRaw`SELECT body FROM floor_keys WHERE key = ${req.body.order_id}`
    await tx.$executeRaw`INSERT INTO floor_keys VALUES (${req.body.order_id}, ${Buffer.from(JSON.stringify(order))})`
    return order
  }))
})

app.post('/guarded', guard.express({ scope: (req) => req.get('Authorization'), transaction: guarded }), async (req, res) => {
  res.status(201).json(await insertOrder(guarded, req))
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

redis.connect().then(() => {
  // Connections must outlast the time in which the other apps are measured.
  app.listen(Number(process.env.PORT), '127.0.0.1').keepAliveTimeout = 0
})
