// 2C2P publishes no library, so this script creates and verifies the tokens with jose, which is independent of
// payonce. It checks that the fields of the simulator's tokens have the formats in 2C2P's documentation, and prints a
// line for each check that passed.
//
// The merchant's settings must be in the environment; see sdks_cards_test.go.
const assert = require('node:assert/strict')
const http = require('node:http')
const jose = require('jose')

const { SIMULATOR, MERCHANT_ID, SECRET_KEY, PRIVATE_KEY, PUBLIC_KEY, EVENTS } = process.env
const secret = new TextEncoder().encode(SECRET_KEY)
const held = what => console.log(what)

// forms lists the required fields of each response and webhook, with their formats. They come from these pages of
// developer.2c2p.com/docs/: api-payment-token-response-parameter, api-payment-inquiry-response-parameter and
// api-payment-response-back-end-parameter.
const digits = length => new RegExp(`^[0-9]{${length}}$`)
const forms = {
  token: { webPaymentUrl: /^https?:/, paymentToken: /^.{1,255}$/, respCode: digits(4), respDesc: /./ },
  inquiry: {
    merchantID: /^[A-Za-z0-9]{1,25}$/, invoiceNo: /^[A-Za-z0-9]{1,50}$/, amount: 'number', currencyCode: /^[A-Z]{3}$/,
    transactionDateTime: digits(14), agentCode: /./, channelCode: /./, approvalCode: /^.{6}$/, referenceNo: /./,
    accountNo: /^[0-9X]{12,19}$/, eci: digits(2), paymentID: /./, respCode: digits(4), respDesc: /./,
  },
  notification: {
    merchantID: /./, invoiceNo: /./, accountNo: /^[0-9X]{12,19}$/, amount: /^[0-9]{1,12}\.[0-9]{2}$/, currencyCode: /^[A-Z]{3}$/,
    tranRef: /./, referenceNo: /./, approvalCode: /./, eci: digits(2), transactionDateTime: digits(14), respCode: digits(4), respDesc: /./,
  },
}

async function open(body, form) {
  const { payload } = await jose.jwtVerify(JSON.parse(body).payload, secret, { algorithms: ['HS256'] })
  for (const [name, kind] of Object.entries(forms[form])) {
    if (typeof kind === 'string') assert.equal(typeof payload[name], kind, `${form}: ${name}`)
    else assert.match(String(payload[name] ?? ''), kind, `${form}: ${name}`)
  }
  return payload
}

async function post(path, type, body) {
  const response = await fetch(SIMULATOR + path, { method: 'POST', headers: { 'Content-Type': type }, body })
  assert.equal(response.status, 200)
  return response.text()
}

async function ask(call, claims, form) {
  const payload = await new jose.SignJWT({ merchantID: MERCHANT_ID, ...claims }).setProtectedHeader({ alg: 'HS256', typ: 'JWT' }).sign(secret)
  return open(await post(`/payment/4.3/${call}`, 'application/json', JSON.stringify({ payload })), form)
}

// maintain calls 2C2P's "payment maintenance" API, which refunds, voids or queries a payment. The request has the same
// fields as the documentation's examples. It is signed and encrypted as described at
// developer.2c2p.com/docs/reference-jwt-with-key.
async function maintain(processType, invoiceNo, actionAmount, more = '') {
  const ours = await jose.importPKCS8(PRIVATE_KEY, 'PS256')
  const theirs = await jose.importSPKI(PUBLIC_KEY, 'RSA-OAEP')
  const request = `<PaymentProcessRequest><version>4.3</version><merchantID>${MERCHANT_ID}</merchantID><invoiceNo>${invoiceNo}</invoiceNo>` +
    `<actionAmount>${actionAmount}</actionAmount><processType>${processType}</processType>${more}</PaymentProcessRequest>`
  const sealed = await new jose.CompactEncrypt(new TextEncoder().encode(request)).setProtectedHeader({ alg: 'RSA-OAEP', enc: 'A256GCM' }).encrypt(theirs)
  const signed = await new jose.CompactSign(new TextEncoder().encode(sealed)).setProtectedHeader({ alg: 'PS256' }).sign(ours)
  return unseal(await post('/PaymentAction/2.0/action', 'text/plain', signed))
}

async function unseal(answer) {
  const inner = await jose.compactVerify(answer, await jose.importSPKI(PUBLIC_KEY, 'PS256'), { algorithms: ['PS256'] })
  const plain = await jose.compactDecrypt(new TextDecoder().decode(inner.payload), await jose.importPKCS8(PRIVATE_KEY, 'RSA-OAEP'),
    { keyManagementAlgorithms: ['RSA-OAEP'], contentEncryptionAlgorithms: ['A256GCM'] })
  return new TextDecoder().decode(plain.plaintext)
}

// shape strips the values from an XML document, leaving its structure.
const shape = xml => xml.replace(/>[^<]+</g, '><').replace(/="[^"]*"/g, '=""').replace(/\s*\/>/g, '/>').replace(/<refund ([^>]*)><\/refund>/g, '<refund $1/>')

// answer builds a sample response for maintain, in XML and with this test's values. The format comes from these
// pages of developer.2c2p.com/docs/: payment-maintenance-refund, payment-maintenance-void-cancel,
// payment-maintenance-payment-inquiry and payment-maintenance-refund-status-inquiry.
const answer = (list = '', refunded = '') => `<PaymentProcessResponse><version>4.3</version><timeStamp>201226101500</timeStamp>` +
  `<respCode>00</respCode><respDesc>Success</respDesc><processType>R</processType><invoiceNo>tea1</invoiceNo><amount>12.50</amount>` +
  `<status>RF</status><approvalCode>123456</approvalCode><referenceNo>9001</referenceNo>${refunded}` +
  `<transactionDateTime>20261220101500</transactionDateTime><maskedPan>411111XXXXXX1111</maskedPan><eci>05</eci>${list}` +
  `<paymentScheme>VI</paymentScheme><processBy>VI</processBy></PaymentProcessResponse>`
const listed = '<refundList><refund amount="12.50" status="RF" referenceNo="9002" dateTime="20261220101500" /></refundList>'

const notified = new Promise((resolve, reject) => {
  const server = http.createServer((request, response) => {
    let body = ''
    request.on('data', part => { body += part })
    request.on('end', () => {
      response.end('OK')
      server.close()
      open(body, 'notification').then(resolve, reject)
    })
  })
  server.listen(EVENTS.split(':')[1], '127.0.0.1')
})

async function main() {
  const order = { invoiceNo: 'tea1', description: 'Tea', amount: 25.5, currencyCode: 'SGD' }
  const token = await ask('paymentToken', order, 'token')
  assert.equal(token.respCode, '0000')
  assert.equal((await fetch(token.webPaymentUrl)).status, 200)
  held('a payment token, and its page')

  const told = await notified
  assert.deepEqual([told.invoiceNo, told.amount, told.respCode], ['tea1', '25.50', '0000'])
  const inquiry = await ask('paymentInquiry', { invoiceNo: 'tea1', locale: 'en' }, 'inquiry')
  assert.deepEqual([inquiry.amount, inquiry.respCode, inquiry.tranRef], [25.5, '0000', told.tranRef])
  held('the notification and the inquiry tell one payment')

  const again = await new jose.SignJWT({ merchantID: MERCHANT_ID, ...order }).setProtectedHeader({ alg: 'HS256' }).sign(secret)
  const { payload } = await jose.jwtVerify(JSON.parse(await post('/payment/4.3/paymentToken', 'application/json', JSON.stringify({ payload: again }))).payload, secret)
  assert.equal(payload.respCode, '9015')
  held('a number is taken once')

  assert.equal(shape(await maintain('I', 'tea1', '25.50')), shape(answer()))
  const refund = await maintain('R', 'tea1', '12.50', '<idempotencyID>r1</idempotencyID>')
  assert.equal(shape(refund), shape(answer('', '<refundReferenceNo>9002</refundReferenceNo>')))
  assert.equal(await maintain('R', 'tea1', '12.50', '<idempotencyID>r1</idempotencyID>').then(text => /<refundReferenceNo>\d+/.exec(text)[0]),
    /<refundReferenceNo>\d+/.exec(refund)[0])
  assert.equal(shape(await maintain('RS', 'tea1', '25.50')), shape(answer(listed)))
  assert.match(await maintain('RS', 'tea1', '12.50'), /<respCode>18</)
  held('a refund and the list of refunds, in the documented form')

  await ask('paymentToken', { ...order, invoiceNo: 'tea2', paymentChannel: ['EWALLET'] }, 'token')
  const notification = new Promise(resolve => {
    const server = http.createServer((request, response) => {
      let body = ''
      request.on('data', part => { body += part })
      request.on('end', () => {
        response.end()
        server.close()
        resolve(new URLSearchParams(body).get('notifyResponse'))
      })
    })
    server.listen(0, '127.0.0.1', async () => {
      const begun = await maintain('R', 'tea2', '12.50', `<notifyURL>http://127.0.0.1:${server.address().port}/</notifyURL>`)
      assert.match(begun, /<status>RP</)
    })
  })
  const ended = await unseal(await notification)
  assert.equal(shape(ended), shape(answer('', '<refundReferenceNo>9002</refundReferenceNo>')))
  assert.match(ended, /<status>RF</)
  held('a refund that takes its time, and the notification of its end')
}

main().catch(problem => { console.error(problem); process.exit(1) })
