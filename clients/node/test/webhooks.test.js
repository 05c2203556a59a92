'use strict'
// Runs the Alipay receiver of docs/jobs.md.

const assert = require('node:assert/strict')
const { generateKeyPairSync, sign, verify } = require('node:crypto')
const { readFileSync } = require('node:fs')
const { after, test } = require('node:test')
const createKnex = require('knex')
const { once } = require('..')
const { admin, createKey, passTime } = require('./support')

const page = readFileSync(`${__dirname}/../docs/jobs.md`, 'utf8')
const source = /```js\nimport createKnex([^]*?)```/.exec(page)[1].replace(/.*from '.*/g, '')
const [knex, creditPayment] = new Function('createKnex', 'once', `${source}; return [knex, creditPayment]`)(
  createKnex, once)

const [alipay, forger] = [1, 2].map(() => generateKeyPairSync('rsa', { modulusLength: 2048 }))
const listSigned = (form) => Buffer.from(Object.keys(form).sort().map((name) => `${name}=${form[name]}`).join('&'))

function signForm (fields, { privateKey }) {
  const signature = sign('sha256', listSigned(fields), privateKey).toString('base64')
  return new URLSearchParams({ ...fields, sign_type: 'RSA2', sign: signature }).toString()
}

/** The part that the page leaves to its reader. */
async function receive (body) {
  const { sign: signature, sign_type: type, ...fields } = Object.fromEntries(new URLSearchParams(body))
  const isSigned = verify('sha256', listSigned(fields), alipay.publicKey, Buffer.from(signature, 'base64'))
  if (type !== 'RSA2' || !isSigned) return 'fail'
  await creditPayment(fields)
  return 'success'
}

after(() => knex.destroy())

for (const ttl of ['three years', '30 days']) {
  test(`TRADE_FINISHED after 400 days credits nothing, with a key that was stored for ${ttl}`, async (t) => {
    await admin.query('CREATE TABLE orders (id text, paid boolean); CREATE TABLE credits (order_id text)')
    t.after(() => admin.query('DROP TABLE orders, credits'))
    const [order, trade] = [createKey(), createKey()]
    const deliver = async (status, signer = alipay) => {
      const fields = { notify_id: createKey(), trade_status: status, trade_no: trade, out_trade_no: order }
      assert.equal(await receive(signForm(fields, signer)), signer === alipay ? 'success' : 'fail')
    }
    const countCredits = async () => (await knex('credits').where({ order_id: order })).length
    const key = () => knex('guard.idempotency_keys').where({ key: trade })
    await knex('orders').insert({ id: order, paid: false })
    await deliver('WAIT_BUYER_PAY')
    await deliver('TRADE_SUCCESS', forger)
    assert.equal(await countCredits(), 0)
    await Promise.all([deliver('TRADE_SUCCESS'), deliver('TRADE_SUCCESS')])
    if (ttl === '30 days') await key().update({ expires_at: knex.raw("now() + '30 days'") })
    await passTime(trade, '400 days')
    assert.equal((await key().whereRaw('expires_at > now()')).length, ttl === '30 days' ? 0 : 1)
    await deliver('TRADE_FINISHED')
    assert.equal(await countCredits(), 1)
  })
}
