import { Injectable } from '@nestjs/common'
import { PrismaPg } from '@prisma/adapter-pg'
import { PrismaClient } from './generated/client'

@Injectable()
export class PrismaService extends PrismaClient {
  constructor () {
    const adapter = new PrismaPg({ connectionString: process.env.DATABASE_URL, max: Number(process.env.POOL_SIZE ?? 10) })
    // Prisma waits two seconds for a connection and ends a transaction after five, which a loaded test machine exceeds.
    super({ adapter, transactionOptions: { maxWait: 120000, timeout: 120000 } })
  }
}
