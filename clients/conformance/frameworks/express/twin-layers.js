'use strict'
// The data layers of the twin test. Each runs a statement with numbered parameters on its client or a transaction, and returns the rows.

function openPrisma () {
  const { PrismaService } = require('prisma.service') // reuses the NestJS app's Prisma client
  const client = new PrismaService()
  return { client, transact: (work) => client.$transaction(work), query: (db, text, values) => db.$queryRawUnsafe(text, ...values) }
}

function runOnDrizzle (db, text, values) {
  const { sql } = require('drizzle-orm')
  return db.execute(sql.join(text.split(/\$(\d)/).map((part, i) => i % 2 ? sql.param(values[part - 1]) : sql.raw(part))))
}

module.exports = {
  pg: () => ({ ...require('./pg'), query: async (db, text, values) => (await db.query(text, values)).rows }),
  knex: () => ({ ...require('./knex'), query: async (db, text, values) => (await db.raw(text.replace(/\$(\d)/g, ':$1'), { ...[null, ...values] })).rows }),
  drizzle: () => ({ ...require('./drizzle'), query: async (db, text, values) => (await runOnDrizzle(db, text, values)).rows }),
  typeorm: () => ({ ...require('./typeorm'), query: (db, text, values) => db.query(text, values) }),
  prisma: openPrisma
}
