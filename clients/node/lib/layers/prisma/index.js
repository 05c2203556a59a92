'use strict'
// Makes the queries of a Prisma client run in the guard's transaction.
/** @import { Layer } from '../../transaction' */

const { findBase, isSupportedPrisma, readAdapter, usesPg } = require('../../private')
const { joinAdapter } = require('./adapter')
const { UNSUPPORTED, intercept } = require('./client')
const { joinEngine } = require('./engine')

/** @type {(prisma: any) => Layer} */
function joinPrisma (prisma) {
  const base = findBase(prisma)
  if (!isSupportedPrisma(base)) throw new TypeError(UNSUPPORTED)
  intercept(base)
  return { ...usesPg(base) ? joinAdapter(prisma) : joinEngine(prisma), findSchema: () => readAdapter(base).schema }
}

module.exports = { joinPrisma }
