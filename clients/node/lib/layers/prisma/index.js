'use strict'
// Makes the queries of a Prisma client run in the guard's transaction.
/** @import { Layer } from '../../transaction' */

const { joinAdapter, usesPg } = require('./adapter')
const { UNSUPPORTED, intercept } = require('./client')
const { joinEngine } = require('./engine')

/** @type {(prisma: any) => Layer} */
function joinPrisma (prisma) {
  const base = prisma._originalClient
  if (typeof base?._request !== 'function' || typeof base._createPrismaPromise !== 'function') throw new TypeError(UNSUPPORTED)
  intercept(base)
  return { ...usesPg(base) ? joinAdapter(prisma) : joinEngine(prisma), findSchema: () => base._engineConfig?.adapter?.options?.schema }
}

module.exports = { joinPrisma }
