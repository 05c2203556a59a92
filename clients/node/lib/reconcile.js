'use strict'
// Implements Guard.reconcile and Guard.confirmPaid. The SQL decides which keys are due and which verdicts count.
/** @import { Database, Row } from './database' */
/** @import { Base } from './route' */
/** @import { Layer } from './transaction' */
/** @import { Doubt, ReconcileOptions } from './types' */
/** @typedef {{ database: Database, layer: Layer, ambient: boolean }} Settings */
/** @typedef {(tx: any, doubt: any) => unknown} Settle */

const { FINISH_TIMEOUT } = require('./connection')
const contract = require('./contract.json')
const { identify } = require('./job')
const { parse, serializeArguments } = require('./json')
const { joinClient } = require('./layers')
const { bindReference, describeKey, readTrace, serializeNote } = require('./note')
const { rejectUnknown } = require('./options')
const { SetupError, testing } = require('./setup')
const { Verdict } = require('./verdict')
const { explainFailure } = require('./version')

const LIFETIME = 600000 // of a settling transaction, for Prisma, which needs a limit
const OWN_FUNCTION = /_doubt(?:_with_remark)?\b/
const NOT_AWAITED = 'a query used the transaction after settle had returned, so it rolls back; await every query'
const NO_KEY = /** @type {Row} */ ({ outcome: 'no_note', downstream_key: '', first_attempt_at: 0 })

/** @type {(base: Base, client: unknown) => Layer} */
const findLayer = (base, client) => client === true && base.ownLayer ? base.ownLayer : joinClient(client)

/** @type {(scope: string, key: string, row: Row) => Doubt} */
const readDoubt = (scope, key, row) => ({
  scope,
  key,
  note: parse(row.note ?? 'null'),
  ...readTrace(row),
  reference: bindReference(row.downstream_key),
  response: row.status ? { status: row.status, headers: JSON.parse(row.headers), body: Buffer.from(row.body) } : null
})

/** @type {(verdict: unknown, ticket: string | null) => Verdict} */
function checkVerdict (verdict, ticket) {
  if (!(verdict instanceof Verdict)) throw new TypeError('settle must return a Verdict')
  if (!ticket && verdict.kind === 'unpaid') throw new TypeError('only reconcile can give the verdict unpaid')
  return verdict
}

/** @type {(settings: Settings, error: any) => Promise<unknown>} */
async function explain ({ database, layer }, error) {
  if (!OWN_FUNCTION.test(error?.message) && !error?.message?.includes?.(`"${database.schema}"`)) return error
  if (error.code !== '42501') return explainFailure(error, database, layer.source)
  const grant = `SELECT ${database.schema}.grant_access('your_role', 'reconciler')`
  return new SetupError(`reconciling needs a grant from the guard's owner: ${grant}`, { cause: error })
}

/** @type {(settings: Settings, match: string) => Promise<Row | undefined>} */
async function takeNext ({ database, layer }, match) {
  const session = await layer.open(database.claimTimeout)
  try {
    // Without direct access to the client's connections, the guard uses its own pool, as it does for claims.
    let schema = layer.findSchema?.()
    if (!session.isDirect) schema ??= (await session.call(database.bind('current_schema', []))).name
    const call = database.bindInSchema('next_doubt', [match], schema)
    return await (session.isDirect ? session : database).call(call, FINISH_TIMEOUT)
  } finally {
    await session.end(false)
  }
}

/**
 * Locks a key, calls `settle`, and commits its rows only if the guard's SQL accepts its verdict.
 * @param {Settings} settings @param {[scope: string, key: string, ticket: string | null]} holder @param {Settle} settle
 * @returns {Promise<{ result: Verdict['kind'] | 'stale', remark?: Row['remark'] }>}
 */
async function settleKey ({ database, layer, ambient }, holder, settle) {
  const [scope, key, ticket] = holder
  const session = await layer.open(database.claimTimeout)
  /** @type {(name: 'lock_doubt' | 'settle_doubt', values: unknown[]) => Promise<Row>} */
  const query = async (name, values) =>
    testing.standIn ? NO_KEY : session.query(database.bindInSchema(name, values, layer.findSchema?.()))
  let transaction
  let keep = false
  try {
    await session.start()
    const { tx } = transaction = await layer.join(session, LIFETIME)
    const locked = await transaction.submit(null, () => query('lock_doubt', holder))
    if (locked.outcome === 'other_schema') throw new Error(contract.messages.other_schema)
    if (locked.outcome === 'stale') return { result: 'stale' }
    const call = async () => settle(tx, readDoubt(scope, key, locked))
    const { kind, values } = checkVerdict(await (ambient ? transaction.enter(call) : call()), ticket)
    if (kind === 'unknown') return { result: kind }
    await transaction.awaitSettle()
    const { outcome, remark } = await query('settle_doubt', [...holder, ...values])
    if (outcome === 'other_schema') throw new Error('settle must not change the search path')
    // A rollback is safe here, because the key comes due again. After a handler's, a retry could charge again.
    if (transaction.hasRefused) throw new Error(NOT_AWAITED)
    keep = outcome === 'settled' || outcome === 'no_note'
    return { result: keep ? kind : outcome === 'stale' ? outcome : 'unknown', remark }
  } finally {
    if (transaction) transaction.ended = true
    const ending = session.end(keep)
    // A late query through the pool runs after a commit. Otherwise it fails, because settle will run again.
    transaction?.settle(await ending.then(() => keep, () => false))
    await ending
  }
}

/**
 * @param {Base} base @param {unknown} client @param {(doubt: Doubt) => unknown} lookUp
 * @param {(tx: any, doubt: Doubt, found: any) => unknown} settle @param {ReconcileOptions} [options]
 */
async function reconcile (base, client, lookUp, settle, options = {}) {
  const { match = {}, limit = 1000, ambient = true, signal, ...others } = options
  rejectUnknown('reconcile', others)
  if ([lookUp, settle].some((step) => typeof step !== 'function')) {
    throw new TypeError('lookUp and settle must be functions')
  }
  if (!(Number.isInteger(limit) && limit > 0)) throw new RangeError('limit must be a whole number above 0')
  const filter = serializeNote(match, 'match', serializeArguments) // omitting an undefined member would match too much
  const counts = { paid: 0, unpaid: 0, unknown: 0, stale: 0, failed: 0, contradicted: 0 }
  if (testing.standIn) return counts
  const settings = { database: base.database, layer: findLayer(base, client), ambient }
  for (let left = limit; left > 0 && !signal?.aborted; left--) {
    const row = await takeNext(settings, filter).catch(async (error) => { throw await explain(settings, error) })
    if (!row) break
    const doubt = readDoubt(row.scope, row.key, row)
    try {
      const found = await lookUp(doubt)
      const { result, remark } =
        await settleKey(settings, [row.scope, row.key, row.ticket], (tx, locked) => settle(tx, locked, found))
      counts[result]++
      if (remark === 'contradicted') counts.contradicted++
      const level = remark === 'contradicted' ? 'error' : 'warn'
      if (remark) console[level](`payonce: ${contract.messages[remark] ?? remark}: ${describeKey(doubt)}`)
    } catch (error) {
      counts.failed++
      const reason = JSON.stringify(String(await explain(settings, error)))
      console.error(`payonce: could not reconcile ${describeKey(doubt)}: ${reason}`)
    }
  }
  return counts
}

/** @param {Base} base @param {unknown} client @param {unknown} scope @param {string} key @param {Settle} settle */
async function confirmPaid (base, client, scope, key, settle, { ambient = true, ...others } = {}) {
  rejectUnknown('confirmPaid', others)
  const stored = identify(scope, key, null).scope
  if (typeof settle !== 'function') throw new TypeError('settle must be a function')
  const { standIn } = testing
  const layer = standIn ? standIn.join(client) : findLayer(base, client)
  if (!layer) {
    const verdict = await settle(standIn?.createClaim(key, client).tx, readDoubt(stored, key, NO_KEY))
    return checkVerdict(verdict, null).kind === 'paid'
  }
  const settings = { database: base.database, layer, ambient }
  try {
    return (await settleKey(settings, [stored, key, null], settle)).result === 'paid'
  } catch (error) {
    throw standIn ? error : await explain(settings, error)
  }
}

module.exports = { confirmPaid, reconcile }
