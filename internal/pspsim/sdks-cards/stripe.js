// This script runs the usual payment flows against the simulator with Stripe's
// own library. It checks the fields and errors of the responses and the
// signatures of the events, and prints a line for each check that passed.
//
// The account's settings must be in the environment; see sdks_cards_test.go.
const assert = require('node:assert/strict')
const http = require('node:http')
const Stripe = require('stripe')

const { SIMULATOR, STRIPE_SECRET_KEY, STRIPE_WEBHOOK_SECRET, EVENTS, API_VERSION } = process.env
const address = new URL(SIMULATOR)
const stripe = new Stripe(STRIPE_SECRET_KEY, {
  protocol: 'http', host: address.hostname, port: address.port, maxNetworkRetries: 0, telemetry: false,
  apiVersion: API_VERSION,
})

const events = []
let told = () => {}
const server = http.createServer((request, response) => {
  const parts = []
  request.on('data', part => parts.push(part))
  request.on('end', () => {
    const body = Buffer.concat(parts)
    try {
      events.push(stripe.webhooks.constructEvent(body, request.headers['stripe-signature'], STRIPE_WEBHOOK_SECRET))
      assert.throws(() => stripe.webhooks.constructEvent(body + ' ', request.headers['stripe-signature'], STRIPE_WEBHOOK_SECRET),
        Stripe.errors.StripeSignatureVerificationError)
      response.writeHead(200).end()
    } catch (problem) {
      events.push(problem)
      response.writeHead(400).end()
    }
    told()
  })
})

// event waits for a webhook event of the given type about the object with the
// given ID.
async function event(type, id) {
  for (;;) {
    const problem = events.find(each => each instanceof Error)
    if (problem) throw problem
    const found = events.find(each => each.type === type && each.data.object.id === id)
    if (found) return found
    await new Promise((resolve, reject) => {
      const late = setTimeout(() => reject(new Error(`no ${type} of ${id} came`)), 60_000)
      told = () => { clearTimeout(late); resolve() }
    })
  }
}

const refused = async (call, fields) => {
  const problem = await call.then(() => assert.fail('was taken'), problem => problem)
  assert.ok(problem instanceof Stripe.errors.StripeError, String(problem))
  assert.deepEqual(Object.fromEntries(Object.keys(fields).map(name => [name, problem[name]])), fields)
  return problem
}
const held = what => console.log(what)

async function main() {
  await new Promise(resolve => server.listen(EVENTS.split(':')[1], '127.0.0.1', resolve))

  const card = { amount: 1050, currency: 'usd', payment_method_types: ['card'] }
  const metadata = { order_id: 'tea-1' }
  const intent = await stripe.paymentIntents.create({ ...card, metadata, description: 'Tea' }, { idempotencyKey: 'tea-1' })
  assert.equal(intent.status, 'requires_payment_method')
  assert.match(intent.client_secret, new RegExp(`^${intent.id}_secret_`))
  const again = await stripe.paymentIntents.create({ ...card, metadata, description: 'Tea' }, { idempotencyKey: 'tea-1' })
  assert.equal(again.id, intent.id)
  assert.equal(again.lastResponse.headers['idempotent-replayed'], 'true')
  await refused(stripe.paymentIntents.create({ ...card, amount: 1 + card.amount }, { idempotencyKey: 'tea-1' }), { statusCode: 400, type: 'StripeIdempotencyError' })
  held('one intent under one idempotency key')

  await refused(stripe.paymentIntents.confirm(intent.id, { payment_method: 'pm_card_chargeDeclined' }),
    { statusCode: 402, type: 'StripeCardError', code: 'card_declined', decline_code: 'generic_decline' })
  assert.equal((await event('payment_intent.payment_failed', intent.id)).data.object.last_payment_error.code, 'card_declined')
  held('a declined card, with its event')

  const paid = await stripe.paymentIntents.confirm(intent.id, { payment_method: 'pm_card_visa', expand: ['latest_charge'] })
  assert.equal(paid.status, 'succeeded')
  assert.equal(paid.amount_received, 1050)
  assert.equal(paid.latest_charge.payment_intent, intent.id)
  const succeeded = await event('payment_intent.succeeded', intent.id)
  assert.equal(succeeded.data.object.metadata.order_id, 'tea-1')
  assert.equal(succeeded.api_version, API_VERSION)
  await refused(stripe.paymentIntents.cancel(intent.id), { statusCode: 400, code: 'payment_intent_unexpected_state' })
  held('another card pays the same intent, once')

  const refund = await stripe.refunds.create({ payment_intent: intent.id, amount: 300, metadata: { refund_id: 'r1' } }, { idempotencyKey: 'r1' })
  assert.equal(refund.status, 'succeeded')
  assert.equal((await event('refund.created', refund.id)).data.object.metadata.refund_id, 'r1')
  assert.equal((await event('charge.refunded', paid.latest_charge.id)).data.object.amount_refunded, 300)
  await refused(stripe.refunds.create({ payment_intent: intent.id, amount: 751 }), { statusCode: 400, type: 'StripeInvalidRequestError' })
  assert.deepEqual((await stripe.refunds.list({ payment_intent: intent.id }).autoPagingToArray({ limit: 10 })).map(each => each.id), [refund.id])
  held('a refund of a part, with its events')

  const gone = await stripe.paymentIntents.create({ ...card, payment_method: 'pm_card_refundFail', confirm: true })
  const bounced = await stripe.refunds.create({ payment_intent: gone.id })
  assert.equal(bounced.status, 'succeeded')
  assert.equal((await event('refund.failed', bounced.id)).data.object.failure_reason, 'expired_or_canceled_card')
  assert.equal((await stripe.refunds.retrieve(bounced.id)).status, 'failed')
  held('a refund that fails after it had succeeded')

  const asked = await stripe.paymentIntents.create({ ...card, payment_method: 'pm_card_authenticationRequired', confirm: true })
  assert.equal(asked.status, 'requires_action')
  assert.ok(asked.next_action.type)
  const cancelled = await stripe.paymentIntents.cancel(asked.id, { cancellation_reason: 'abandoned' })
  assert.equal(cancelled.status, 'canceled')
  assert.equal(cancelled.cancellation_reason, 'abandoned')
  assert.equal((await event('payment_intent.canceled', asked.id)).data.object.cancellation_reason, 'abandoned')
  held('a buyer who has to authenticate, and a cancelled intent')

  const price = { currency: 'usd', unit_amount: 1050, product_data: { name: 'Tea' } }
  const page = {
    mode: 'payment', success_url: 'https://shop.example/thanks', line_items: [{ quantity: 1, price_data: price }],
    metadata: { order_id: 'tea-2' }, payment_intent_data: { metadata: { order_id: 'tea-2' } },
  }
  const session = await stripe.checkout.sessions.create(page)
  assert.equal(session.status, 'open')
  assert.equal(session.payment_intent, null)
  const bought = await stripe.checkout.sessions.retrieve(session.id, { expand: ['payment_intent'] })
  assert.deepEqual([bought.status, bought.payment_status, bought.payment_intent.amount_received], ['complete', 'paid', 1050])
  assert.equal((await event('payment_intent.succeeded', bought.payment_intent.id)).data.object.metadata.order_id, 'tea-2')
  await refused(stripe.checkout.sessions.expire(session.id), { statusCode: 400, type: 'StripeInvalidRequestError' })
  await refused(stripe.checkout.sessions.create({ ...page, expires_at: Math.floor(Date.now() / 1000) + 60 }), { statusCode: 400, param: 'expires_at' })
  held('a page to pay on, which cannot be closed once it is paid')

  const token = await stripe.testHelpers.confirmationTokens.create({ payment_method: 'pm_card_visa' })
  const customer = await stripe.customers.create({ email: 'buyer@shop.example' })
  const typed = await stripe.paymentIntents.create({ ...card, customer: customer.id })
  assert.equal((await stripe.paymentIntents.confirm(typed.id, { confirmation_token: token.id })).status, 'succeeded')
  const second = await stripe.paymentIntents.create(card)
  await refused(stripe.paymentIntents.confirm(second.id, { confirmation_token: token.id }), { statusCode: 400, param: 'confirmation_token' })
  await refused(stripe.paymentIntents.create({ ...card, customer: 'cus_none' }), { statusCode: 400, code: 'resource_missing' })
  held('a confirmation token, which pays once, for a customer')

  const disputed = await stripe.paymentIntents.create({ ...card, payment_method: 'pm_card_createDispute', confirm: true })
  for (;;) {
    const dispute = events.find(each => each.type === 'charge.dispute.created')?.data.object
    if (dispute) {
      assert.deepEqual([dispute.payment_intent, dispute.status], [disputed.id, 'needs_response'])
      break
    }
    await new Promise(resolve => setTimeout(resolve, 10))
  }
  await refused(stripe.refunds.create({ payment_intent: disputed.id }), { statusCode: 400, code: 'charge_disputed' })
  held('a dispute, with its event, and no refund beside it')

  await refused(stripe.paymentIntents.create({ ...card, amount: 49 }), { statusCode: 400, code: 'amount_too_small' })
  await refused(stripe.paymentIntents.create({ ...card, amount: 1e12 }), { statusCode: 400, code: 'amount_too_large' })
  await refused(stripe.paymentIntents.create({ ...card, nonsense: 1 }), { statusCode: 400, code: 'parameter_unknown' })
  await refused(stripe.paymentIntents.retrieve('pi_none'), { statusCode: 404, code: 'resource_missing' })
  await refused(new Stripe('sk_test_wrong', { protocol: 'http', host: address.hostname, port: address.port, maxNetworkRetries: 0 })
    .paymentIntents.retrieve(intent.id), { statusCode: 401, type: 'StripeAuthenticationError' })
  held('what is refused, as the errors that the library knows')
  server.close()
  server.closeAllConnections()
}

main().catch(problem => { console.error(problem); process.exit(1) })
