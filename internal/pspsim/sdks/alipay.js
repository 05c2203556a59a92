// This script runs a shop's usual flows against the simulated gateway with Alipay's own SDK. It verifies the
// signatures of responses and webhooks, and checks that responses have the fields that Alipay documents as mandatory.
// It prints a line for each check that passed.
//
// The merchant's settings must be in the environment; see sdks_test.go.
const assert = require('node:assert/strict')
const { AlipaySdk } = require('alipay-sdk')
const inbox = require('./inbox.js')

const { SIMULATOR, APP_ID, PRIVATE_KEY, PUBLIC_KEY, EVENTS } = process.env
const sdk = new AlipaySdk({
  appId: APP_ID, privateKey: PRIVATE_KEY, alipayPublicKey: PUBLIC_KEY, keyType: 'PKCS8', gateway: `${SIMULATOR}/gateway.do`,
})
const held = what => console.log(what)
const buyer = '2088102146225135'

// The response fields that opendocs.alipay.com marks as mandatory, by API method.
const always = {
  'alipay.trade.create': ['outTradeNo', 'tradeNo'],
  'alipay.trade.precreate': ['outTradeNo', 'qrCode'],
  'alipay.trade.pay': ['tradeNo', 'outTradeNo', 'buyerLogonId', 'totalAmount', 'receiptAmount', 'gmtPayment'],
  'alipay.trade.query': ['tradeNo', 'outTradeNo', 'buyerLogonId', 'tradeStatus', 'totalAmount'],
  'alipay.trade.close': ['tradeNo', 'outTradeNo'],
  'alipay.trade.cancel': ['outTradeNo', 'retryFlag'],
  'alipay.trade.refund': ['tradeNo', 'outTradeNo', 'buyerLogonId', 'refundFee', 'fundChange'],
}

async function call(name, bizContent, want = 'ok') {
  const method = `alipay.trade.${name}`
  const told = await sdk.exec(method, { notifyUrl: `http://${EVENTS}/`, bizContent }, { validateSign: true })
  assert.equal(told.subCode ?? 'ok', want, `${name}: ${JSON.stringify(told)}`)
  if (want !== 'ok') {
    assert.equal(told.code, '40004', name)
    return told
  }
  for (const field of always[method] ?? []) assert.ok(told[field], `${name}: ${field} is missing`)
  return told
}

async function press(page, button) {
  const answer = await fetch(page, { method: 'POST', body: new URLSearchParams({ do: button }) })
  assert.equal(answer.status, 200)
}

async function main() {
  const box = await inbox(EVENTS, response => response.end('success'))
  const notified = async (outTradeNo, status) => {
    const form = Object.fromEntries(new URLSearchParams((await box.next()).body))
    assert.ok(sdk.checkNotifySignV2(form), 'the signature of a notification')
    for (const field of ['notify_id', 'notify_time', 'notify_type', 'app_id', 'charset', 'version', 'sign_type', 'trade_no', 'total_amount',
      'seller_id', 'gmt_create']) assert.ok(form[field], `notification: ${field} is missing`)
    assert.deepEqual([form.out_trade_no, form.trade_status], [outTradeNo, status])
    return form
  }
  const order = (outTradeNo, more) => ({ outTradeNo, totalAmount: '12.50', subject: 'Green tea 绿茶', ...more })

  await call('create', order('tea_0'), 'ACQ.INVALID_PARAMETER')
  const created = await call('create', order('tea_1', { buyerId: buyer }))
  assert.equal((await call('create', order('tea_1', { buyerId: buyer }))).tradeNo, created.tradeNo)
  await call('create', order('tea_1', { buyerId: buyer, totalAmount: '12.51' }), 'ACQ.CONTEXT_INCONSISTENT')
  assert.equal((await call('query', { outTradeNo: 'tea_1' })).buyerUserId, buyer)
  await call('close', { outTradeNo: 'tea_1' })
  assert.equal((await call('query', { outTradeNo: 'tea_1' })).tradeStatus, 'TRADE_CLOSED')
  await call('close', { outTradeNo: 'tea_1' }, 'ACQ.TRADE_STATUS_ERROR')
  held('a trade for a known buyer')

  const { qrCode } = await call('precreate', order('tea_2', { totalAmount: 12.5 }))
  await call('query', { outTradeNo: 'tea_2' }, 'ACQ.TRADE_NOT_EXIST')
  await call('close', { outTradeNo: 'tea_2' }, 'ACQ.TRADE_NOT_EXIST')
  await press(qrCode, 'scan')
  assert.equal((await call('query', { outTradeNo: 'tea_2' })).tradeStatus, 'WAIT_BUYER_PAY')
  await press(qrCode, 'pay')
  assert.equal((await notified('tea_2', 'TRADE_SUCCESS')).total_amount, '12.50')
  assert.equal((await call('query', { outTradeNo: 'tea_2' })).tradeStatus, 'TRADE_SUCCESS')
  held('a code that is scanned and paid')

  const part = { outTradeNo: 'tea_2', outRequestNo: 'r1', refundAmount: '2.50', refundReason: 'one cup less' }
  await fetch(`${SIMULATOR}/faults`, { method: 'POST', body: JSON.stringify({ provider: 'alipay', op: 'refund', fault: 'low_balance' }) })
  await call('refund', part, 'ACQ.SELLER_BALANCE_NOT_ENOUGH')
  assert.equal((await call('refund', part)).fundChange, 'Y', 'the same number, once the account is filled')
  assert.equal((await notified('tea_2', 'TRADE_SUCCESS')).refund_fee, '2.50')
  assert.equal((await call('refund', part)).fundChange, 'N')
  await call('refund', { ...part, refundAmount: '3.00' }, 'ACQ.DISCORDANT_REPEAT_REQUEST')
  const asked = await sdk.exec('alipay.trade.fastpay.refund.query', { bizContent: { outTradeNo: 'tea_2', outRequestNo: 'r1' } }, { validateSign: true })
  assert.deepEqual([asked.refundStatus, asked.refundAmount], ['REFUND_SUCCESS', '2.50'])
  assert.equal((await call('refund', { outTradeNo: 'tea_2', outRequestNo: 'r2', refundAmount: '10.00' })).refundFee, '12.50', 'all so far')
  await call('refund', { outTradeNo: 'tea_2', outRequestNo: 'r3', refundAmount: '0.01' }, 'ACQ.TRADE_HAS_CLOSE')
  held('refunds')

  const shown = { scene: 'bar_code', authCode: '28763443825664394' }
  await call('pay', order('tea_3', { ...shown, authCode: '1' }), 'ACQ.PAYMENT_AUTH_CODE_INVALID')
  await call('pay', order('tea_3', { authCode: shown.authCode }), 'ACQ.INVALID_PARAMETER')
  await fetch(`${SIMULATOR}/faults`, { method: 'POST', body: JSON.stringify({ provider: 'alipay', op: 'charge', fault: 'rolled_back' }) })
  assert.equal((await call('pay', order('tea_3', shown))).code, '10000')
  assert.equal((await call('query', { outTradeNo: 'tea_3' })).tradeStatus, 'TRADE_CLOSED', '10000 is not the end')
  assert.equal((await call('cancel', { outTradeNo: 'tea_3' })).action, 'close')
  held('a code that the buyer shows')

  for (const [what, terms] of Object.entries({
    'a subject that is too long': { subject: '茶'.repeat(257) }, 'a subject with /': { subject: 'tea/cake' }, 'too much': { totalAmount: '100000000.01' },
    'a number in Chinese': { outTradeNo: '订单' }, 'a timeout in words': { timeoutExpress: 'soon' }, 'sixteen days': { timeoutExpress: '16d' },
  })) assert.ok(await call('precreate', order('tea_4', terms), 'ACQ.INVALID_PARAMETER'), what)
  await call('precreate', order('tea_4', { timeExpire: '2026-01-02 03:04:05' }), 'ACQ.NOW_TIME_AFTER_EXPIRE_TIME_ERROR')
  held('documented limits')

  const soon = new Date(Date.now() + 8 * 3600e3 + 600e3).toISOString().slice(0, 19).replace('T', ' ') // Beijing time
  const page = (name, outTradeNo, productCode, more) => sdk.pageExecute(`alipay.trade.${name}`, 'GET',
    { returnUrl: 'https://shop.example/thanks', notifyUrl: `http://${EVENTS}/`, bizContent: order(outTradeNo, { productCode, timeExpire: soon, ...more }) })
  const link = page('page.pay', 'tea_5', 'FAST_INSTANT_TRADE_PAY')
  const opened = await fetch(link)
  await call('query', { outTradeNo: 'tea_5' }, 'ACQ.TRADE_NOT_EXIST')
  await press(opened.url, 'scan')
  assert.equal((await call('query', { outTradeNo: 'tea_5' })).tradeStatus, 'WAIT_BUYER_PAY')
  await press(opened.url, 'pay')
  await notified('tea_5', 'TRADE_SUCCESS')
  const back = (await (await fetch(opened.url)).text()).match(/id="back" href="([^"]+)"/)[1].replaceAll('&amp;', '&').replaceAll('&#43;', '+')
  const returned = Object.fromEntries(new URL(back).searchParams)
  assert.ok(sdk.checkNotifySignV2(returned), 'the signature of the way back')
  assert.deepEqual([returned.out_trade_no, returned.total_amount], ['tea_5', '12.50'])
  held('a page on a desktop')

  await press((await fetch(page('wap.pay', 'tea_6', 'QUICK_WAP_WAY', { quitUrl: 'https://shop.example/' }))).url, 'pay')
  await notified('tea_6', 'TRADE_SUCCESS')
  const text = sdk.sdkExecute('alipay.trade.app.pay', { notifyUrl: `http://${EVENTS}/`, bizContent: order('tea_7', { productCode: 'QUICK_MSECURITY_PAY' }) })
  await press((await fetch(`${SIMULATOR}/gateway.do?${text}`)).url, 'pay')
  await notified('tea_7', 'TRADE_SUCCESS')
  for (const refused of [page('page.pay', 'tea_8', ''), page('page.pay', 'tea_8', 'FAST_INSTANT_TRADE_PAY', { sellerId: buyer }), link.replace('12.50', '0.01')]) {
    assert.match(await (await fetch(refused)).text(), /ACQ.INVALID_PARAMETER|isv.invalid-signature/)
  }
  held("a phone's browser and an app")

  const { APP_CERT, ALIPAY_CERT, ROOT_CERT } = process.env
  const certified = new AlipaySdk({
    appId: APP_ID, privateKey: PRIVATE_KEY, keyType: 'PKCS8', gateway: `${SIMULATOR}/gateway.do`,
    appCertContent: APP_CERT, alipayPublicCertContent: ALIPAY_CERT, alipayRootCertContent: ROOT_CERT,
  })
  assert.equal((await certified.exec('alipay.trade.query', { bizContent: { outTradeNo: 'tea_7' } }, { validateSign: true })).tradeStatus, 'TRADE_SUCCESS')
  certified.config.alipayRootCertSn = 'another'
  assert.equal((await certified.exec('alipay.trade.query', { bizContent: { outTradeNo: 'tea_7' } })).subCode, 'isv.invalid-alipay-root-cert-sn')
  held('certificates')
  box.close()
}

main().catch(error => { console.error(error); process.exit(1) })
