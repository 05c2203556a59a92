import Stripe from 'stripe'

const api = new URL(process.env.STRIPE_URL ?? 'https://api.stripe.com')
const stripe = new Stripe(process.env.STRIPE_SECRET_KEY, {
  host: api.hostname, port: api.port || 443, protocol: api.protocol.slice(0, -1), maxNetworkRetries: 0
})
const REFUNDS = { succeeded: 'refunded', failed: 'failed', canceled: 'failed' }
const ENDED_DISPUTES = ['won', 'warning_closed', 'lost', 'prevented']
const sum = (items) => items.reduce((total, item) => total + item.amount, 0)
const isLost = (dispute) =>
  dispute.status === 'lost' || (dispute.status === 'prevented' && sum(dispute.balance_transactions) < 0)

async function listAll (resource, filter) {
  const items = []
  for await (const item of resource.list({ ...filter, limit: 100 })) items.push(item)
  return items
}

async function checkPaid (intent) {
  const refunds = await listAll(stripe.refunds, { payment_intent: intent.id })
  const disputes = await listAll(stripe.disputes, { payment_intent: intent.id })
  const returned = [...refunds.filter((r) => r.status === 'succeeded'), ...disputes.filter(isLost)]
  if (sum(returned) >= intent.amount) return 'refunded'
  const isFinal = refunds.every((r) => r.status in REFUNDS) && disputes.every((d) => ENDED_DISPUTES.includes(d.status))
  return isFinal ? 'paid' : 'pending'
}

async function describe (intent) {
  const isOld = Date.now() / 1000 - intent.created > 3600
  const isStuck = intent.last_payment_error || intent.status === 'requires_action' || isOld
  if (intent.status.startsWith('requires_') && isStuck) { // it can still be paid until it is canceled
    intent = await stripe.paymentIntents.cancel(intent.id)
  }
  if (intent.status === 'succeeded') return { id: intent.id, status: await checkPaid(intent) }
  return { id: intent.id, status: intent.status === 'canceled' ? 'declined' : 'pending' }
}

export async function charge (reference, amount, card, customer) {
  const terms = {
    amount,
    currency: 'usd',
    customer,
    payment_method: card,
    confirm: true,
    error_on_requires_action: true,
    automatic_payment_methods: { enabled: true, allow_redirects: 'never' },
    metadata: { reference }
  }
  return stripe.paymentIntents.create(terms, { idempotencyKey: reference }).then(describe, async (error) => {
    if (error.type === 'StripeCardError' && error.payment_intent) {
      console.warn(`Stripe declined ${reference}: ${error.decline_code || error.code}`)
      return describe(error.payment_intent)
    }
    if (error.type === 'StripeIdempotencyError') { // an earlier try had other parameters, as before a deploy
      const [found] = await findCharges(reference, new Date(Date.now() - 86400_000))
      if (found) return found
    }
    throw error
  })
}

export async function findCharges (reference, since, customer) {
  const start = Math.floor(since.getTime() / 1000) // Stripe's search lags, so list the period in which a try can run
  const intents = await listAll(stripe.paymentIntents, { customer, created: { gte: start - 300, lte: start + 86400 } })
  return Promise.all(intents.filter((intent) => intent.metadata.reference === reference).map(describe))
}

export async function refund (reference, charge) {
  const terms = { payment_intent: charge, metadata: { reference } }
  try {
    return REFUNDS[(await stripe.refunds.create(terms, { idempotencyKey: reference })).status] ?? 'pending'
  } catch (error) {
    if (error.type !== 'StripeInvalidRequestError') throw error
    console.warn(`Stripe refused to refund ${charge}: ${error.message}`)
    return await checkPaid(await stripe.paymentIntents.retrieve(charge)) === 'refunded' ? 'refunded' : 'failed'
  }
}

export async function findRefund (reference, charge) {
  const refunds = await listAll(stripe.refunds, { payment_intent: charge })
  const found = refunds.find((r) => r.metadata.reference === reference)
  return found ? REFUNDS[found.status] ?? 'pending' : 'failed'
}
