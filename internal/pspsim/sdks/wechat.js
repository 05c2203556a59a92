// This script runs a shop's usual flows against the simulated API with wechatpay-axios-plugin, a third-party WeChat
// Pay client. It uses that library to verify the signatures of responses and webhooks, and prints a line for each
// check that passed.
//
// The merchant's settings must be in the environment; see sdks_test.go.
const assert = require('node:assert/strict')
const { Wechatpay, Formatter, Rsa, Aes } = require('wechatpay-axios-plugin')
const inbox = require('./inbox.js')

const { SIMULATOR, APP_ID, MCH_ID, SERIAL, PRIVATE_KEY, PUBLIC_KEY, PUBLIC_KEY_ID, API_V3_KEY, EVENTS } = process.env
const held = what => console.log(what)
// The base URL may have a path, which this client includes in the signature.
const clients = ['/', '/wechat/'].map(path => new Wechatpay({
  baseURL: SIMULATOR + path, mchid: MCH_ID, serial: SERIAL, privateKey: PRIVATE_KEY, certs: { [PUBLIC_KEY_ID]: PUBLIC_KEY },
}).v3)
const [api] = clients

// refused asserts that a call fails with the given status and code.
async function refused(call, want) {
  const problem = await call.then(told => assert.fail(`${want} was expected, not ${JSON.stringify(told.data)}`), error => {
    if (!error.response) throw error
    return error.response
  })
  assert.equal(`${problem.status} ${problem.data.code}`, want)
}

// has asserts that a response contains the given fields, which the documentation marks
// as mandatory.
function has(told, ...fields) {
  for (const path of fields) {
    assert.ok(path.split('.').reduce((value, name) => value?.[name], told) !== undefined, `${path} is missing in ${JSON.stringify(told)}`)
  }
  return told
}

async function press(page, button) {
  const answer = await fetch(page, { method: 'POST', body: new URLSearchParams({ do: button }) })
  assert.equal(answer.status, 200, `${button} on ${page}`)
}

async function main() {
  const box = await inbox(EVENTS, response => { response.writeHead(204); response.end() })
  const notified = async type => {
    const { headers, body } = await box.next()
    assert.equal(headers['wechatpay-serial'], PUBLIC_KEY_ID)
    assert.ok(Rsa.verify(Formatter.response(headers['wechatpay-timestamp'], headers['wechatpay-nonce'], body), headers['wechatpay-signature'], PUBLIC_KEY),
      'the signature of a notification')
    const told = has(JSON.parse(body), 'id', 'create_time', 'resource_type', 'summary', 'resource.original_type')
    assert.equal(told.event_type, type)
    const { ciphertext, nonce, associated_data: about } = told.resource
    return JSON.parse(Aes.AesGcm.decrypt(ciphertext, API_V3_KEY, nonce, about))
  }
  const order = (number, more) => ({
    appid: APP_ID, mchid: MCH_ID, description: 'Green tea 绿茶', out_trade_no: number, notify_url: `http://${EVENTS}/`,
    amount: { total: 1250, currency: 'CNY' }, ...more,
  })
  const query = async number => (await api.pay.transactions.outTradeNo.$number$.get({ params: { mchid: MCH_ID }, number })).data

  for (const [i, client] of clients.entries()) {
    const { data } = await client.pay.transactions.native.post(order(`order_${i}`))
    has(data, 'code_url')
    assert.equal((await query(`order_${i}`)).trade_state, 'NOTPAY')
    const closed = await client.pay.transactions.outTradeNo.$number$.close.post({ mchid: MCH_ID }, { number: `order_${i}` })
    assert.equal(closed.status, 204)
    assert.equal((await query(`order_${i}`)).trade_state, 'CLOSED')
  }
  await refused(api.pay.transactions.native.post(order('order_0')), '400 ORDER_CLOSED')
  held('an order that is closed')

  const first = (await api.pay.transactions.native.post(order('order_2'))).data.code_url
  const second = (await api.pay.transactions.native.post(order('order_2'))).data.code_url
  assert.equal((await fetch(first)).status, 404, 'a fresh code ends the old one')
  for (const more of [{ description: 'Black tea' }, { amount: { total: 1251, currency: 'CNY' } }, { notify_url: `http://${EVENTS}/other` }]) {
    await refused(api.pay.transactions.native.post(order('order_2', more)), '403 OUT_TRADE_NO_USED')
  }
  await refused(api.pay.transactions.app.post(order('order_2')), '403 OUT_TRADE_NO_USED')
  await press(second, 'pay')
  const paid = has(await notified('TRANSACTION.SUCCESS'), 'appid', 'mchid', 'out_trade_no', 'transaction_id', 'trade_type', 'trade_state',
    'trade_state_desc', 'bank_type', 'success_time', 'payer.openid', 'amount.total', 'amount.payer_total')
  assert.deepEqual([paid.out_trade_no, paid.amount.total], ['order_2', 1250])
  assert.equal((await query('order_2')).transaction_id, paid.transaction_id)
  await refused(api.pay.transactions.native.post(order('order_2')), '400 ORDERPAID')
  held('one number for one exact set of terms')

  const part = {
    out_trade_no: 'order_2', out_refund_no: 'r1', reason: 'one cup less', notify_url: `http://${EVENTS}/`,
    amount: { refund: 250, total: 1250, currency: 'CNY' },
  }
  await fetch(`${SIMULATOR}/faults`, { method: 'POST', body: JSON.stringify({ provider: 'wechat', op: 'refund', fault: 'low_balance' }) })
  await refused(api.refund.domestic.refunds.post(part), '403 NOT_ENOUGH')
  await refused(api.refund.domestic.refunds.$number$.get({ number: 'r1' }), '404 RESOURCE_NOT_EXISTS')
  const { data: made } = await api.refund.domestic.refunds.post(part)
  has(made, 'refund_id', 'out_refund_no', 'transaction_id', 'out_trade_no', 'channel', 'user_received_account', 'create_time', 'status', 'amount.total',
    'amount.refund', 'amount.payer_total', 'amount.payer_refund', 'amount.settlement_refund', 'amount.settlement_total', 'amount.discount_refund', 'amount.currency')
  const told = has(await notified('REFUND.SUCCESS'), 'mchid', 'transaction_id', 'out_trade_no', 'refund_id', 'out_refund_no', 'refund_status',
    'success_time', 'user_received_account', 'amount.total', 'amount.refund', 'amount.payer_total', 'amount.payer_refund')
  assert.equal(told.refund_id, made.refund_id)
  assert.equal((await api.refund.domestic.refunds.post(part)).data.refund_id, made.refund_id, 'the same number is the same refund')
  await refused(api.refund.domestic.refunds.post({ ...part, amount: { ...part.amount, refund: 251 } }), '400 INVALID_REQUEST')
  assert.equal((await query('order_2')).trade_state, 'REFUND')
  held('refunds')

  for (const more of [
    { time_expire: 'tomorrow' }, { time_expire: '2020-01-02T03:04:05+08:00' }, { notify_url: 'httpx' }, { notify_url: `http://${EVENTS}/?a=1` },
    { attach: 'a'.repeat(129) }, { description: 'd'.repeat(128) }, { out_trade_no: 'short' },
  ]) await refused(api.pay.transactions.native.post(order('order_3', more)), '400 PARAM_ERROR')
  const soon = new Date(Date.now() + 10 * 60_000).toISOString()
  const { data: { code_url: last } } = await api.pay.transactions.native.post(order('order_3', { time_expire: soon }))
  await fetch(`${SIMULATOR}/clock`, { method: 'POST', body: '{"pass":"11m"}' })
  assert.match(await (await fetch(last)).text(), /data-state="expired"/)
  assert.equal((await query('order_3')).trade_state, 'NOTPAY', 'time_expire closes nothing')
  held('documented limits')

  const [sealed] = has((await api.certificates.get()).data, 'data').data
  const { ciphertext, nonce, associated_data: about } = has(sealed, 'serial_no', 'effective_time', 'expire_time', 'encrypt_certificate').encrypt_certificate
  const certificate = Aes.AesGcm.decrypt(ciphertext, API_V3_KEY, nonce, about)
  const certified = new Wechatpay({
    baseURL: SIMULATOR, mchid: MCH_ID, serial: SERIAL, privateKey: PRIVATE_KEY, certs: { [sealed.serial_no]: certificate },
  }).v3
  const headers = { 'Wechatpay-Serial': sealed.serial_no }
  assert.equal((await certified.pay.transactions.outTradeNo.$number$.get({ params: { mchid: MCH_ID }, number: 'order_2', headers })).data.trade_state, 'REFUND')
  held('a platform certificate')

  await fetch(`${SIMULATOR}/faults`, { method: 'POST', body: JSON.stringify({ provider: 'wechat', op: 'refund', fault: 'undelivered' }) })
  const { data: lost } = await api.refund.domestic.refunds.post({ ...part, out_refund_no: 'r2' })
  await notified('REFUND.ABNORMAL')
  const deliver = to => certified.refund.domestic.refunds.$refund_id$.applyAbnormalRefund.post({ out_refund_no: 'r2', ...to }, { refund_id: lost.refund_id, headers })
  const card = { type: 'USER_BANK_CARD', bank_type: 'ICBC_DEBIT', real_name: Rsa.encrypt('张三', certificate) }
  await refused(deliver({ ...card, bank_account: '6222000000000000' }), '400 PARAM_ERROR')
  has((await deliver({ ...card, bank_account: Rsa.encrypt('6222000000000000', certificate) })).data, 'refund_id', 'status')
  await notified('REFUND.SUCCESS')
  await refused(deliver(card), '400 INVALID_REQUEST')
  held("a refund that the buyer's card does not take")
  box.close()
}

main().catch(error => { console.error(error.response?.data ?? error); process.exit(1) })
