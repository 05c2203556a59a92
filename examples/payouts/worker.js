'use strict'
// Pays each withdrawal on the queue "payouts" with at most one Stripe transfer.
/** @import { Job } from 'bullmq' */
/** @import { Claim, Doubt } from 'payonce' */
/** @typedef {{ id: string, attempt: number, amount: number, currency: string, destination: string, requestedAt: string }} Withdrawal */

const { DelayedError, UnrecoverableError, Worker } = require('bullmq')
const { Guard, InDoubtError, InProgressError, MismatchError, ResultNotStoredError, UnavailableError, Verdict } = require('payonce')
const Stripe = require('stripe')

const HOUR = 3600 // all durations are in seconds
const LISTED_WITHIN = 48 * HOUR // the guard allows retries for 23 hours, and Stripe's list gets another day
const CLOCK_SKEW = 300
const TTL = 1095 * 24 * HOUR // the guard's default
const LEASE = Number(process.env.LEASE_SECONDS ?? 60)

const guard = new Guard({ connectionString: process.env.DATABASE_URL })
const api = new URL(process.env.STRIPE_URL ?? 'https://api.stripe.com')
const stripe = new Stripe(process.env.STRIPE_SECRET_KEY ?? '', {
  host: api.hostname, port: api.port, protocol: api.protocol === 'http:' ? 'http' : 'https', maxNetworkRetries: 0 // the queue retries
})

/** @param {string | Date} time */
const measureAge = (time) => (Date.now() - new Date(time).getTime()) / 1000

/** @param {string} id The withdrawal's ID. */
const findTransfer = async (id) => (await stripe.transfers.list({ transfer_group: id, limit: 1 })).data[0]?.id

/** @param {Withdrawal} withdrawal @param {Claim} claim */
async function sendTransfer (withdrawal, claim) {
  const { id, amount, currency, destination } = withdrawal
  // After the TTL, the guard has forgotten the key, so claim.recovered is false even if an earlier attempt ran. A
  // withdrawal of about that age is therefore treated as if it may have run.
  const isTooOld = measureAge(withdrawal.requestedAt) >= TTL - HOUR
  const earlier = (claim.recovered || isTooOld) && await findTransfer(id)
  if (earlier) return { transfer: earlier }
  if (isTooOld) return claim.abandon()
  try {
    const parameters = { amount, currency, destination, transfer_group: id, metadata: { withdrawal: id } }
    const transfer = await stripe.transfers.create(parameters, { idempotencyKey: claim.downstreamKey })
    return { transfer: transfer.id }
  } catch (error) {
    // Stripe validates a request before it checks the idempotency key. So a retry can get a validation error although
    // an earlier request made the transfer. The error therefore counts as a refusal only if this is certainly the
    // first request, or if Stripe marks the error as a replay of the first request's response.
    if (error instanceof Stripe.errors.StripeInvalidRequestError && (!claim.recovered || error.headers?.['idempotent-replayed'] === 'true')) {
      return { refused: error.code ?? error.message }
    }
    throw error // the result is unknown, and the next attempt has claim.recovered
  }
}

/**
 * Handles one job. If it returns, the job is complete. If it throws anything but DelayedError, the job fails.
 * @param {Job<Withdrawal>} job @param {string} [token]
 */
async function handleJob (job, token) {
  const withdrawal = job.data
  const isDated = measureAge(String(withdrawal.requestedAt)) > -CLOCK_SKEW
  if (!withdrawal.id || !Number.isInteger(withdrawal.attempt) || !isDated) {
    throw new UnrecoverableError('invalid: a withdrawal needs an id, an attempt number and a requestedAt in the past')
  }
  try {
    const key = `${withdrawal.id}/${withdrawal.attempt}`
    const options = { note: { kind: 'payout', id: withdrawal.id }, recovers: true, lease: LEASE, ttl: TTL }
    const { value, replayed } = await guard.run('payouts', key, withdrawal, (claim) => sendTransfer(withdrawal, claim), options)
    return { ...value, replayed }
  } catch (error) {
    if (error instanceof ResultNotStoredError) return {} // the work is done
    if (error instanceof InDoubtError) return retryLater(job, token, error, LEASE) // until the reconciler has a result
    if (error instanceof MismatchError) throw new UnrecoverableError('mismatch: this attempt had other values before')
    if (error instanceof InProgressError || error instanceof UnavailableError) return retryLater(job, token, error, error.retryAfter)
    if (error instanceof Stripe.errors.StripeError) return retryLater(job, token, error, LEASE)
    throw error
  }
}

/** @param {Job<Withdrawal>} job @param {string | undefined} token @param {Error} error @param {number} seconds */
async function retryLater (job, token, error, seconds) {
  console.log(`${job.data.id} is retried after ${error.constructor.name}`)
  await job.moveToDelayed(Date.now() + seconds * 1000, token) // this uses up none of the job's attempts
  throw new DelayedError()
}

/** @param {unknown} _tx @param {Doubt} doubt @param {string | undefined} transfer */
function settle (_tx, doubt, transfer) {
  if (transfer) return Verdict.paid({ value: { transfer } })
  // A late charge can be refunded, but a late payout may be gone. So this waits longer than the guard requires.
  if (measureAge(doubt.firstAttemptAt) < LISTED_WITHIN) return Verdict.unknown()
  return Verdict.unpaid({ value: { refused: 'never_made' } })
}

async function maintainKeys () {
  try {
    await guard.reconcile(true, (doubt) => findTransfer(doubt.note.id), settle, { match: { kind: 'payout' } })
    await guard.purge()
  } catch (error) {
    console.error(`could not reconcile or purge: ${error}`) // alert a person if this lasts
  }
  setTimeout(maintainKeys, LEASE * 1000)
}
maintainKeys()

// A stalled job is one whose worker died. Delivering it again is safe, however often that happens.
const stalls = { lockDuration: LEASE * 1000, stalledInterval: LEASE * 500, maxStalledCount: 1000 }
const worker = new Worker('payouts', handleJob, { connection: { url: process.env.REDIS_URL }, concurrency: 10, ...stalls })
worker.on('ready', () => console.log('waiting for payouts'))
worker.on('stalled', (id) => console.log(`job ${id} is delivered again`))
worker.on('failed', (job, error) => console.error(`${job?.data.id} is parked: ${error.message}`)) // alert a person here
worker.on('error', (error) => console.error(error.message))
