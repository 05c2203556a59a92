// This script downloads Alipay's and WeChat Pay's daily statements from the simulator
// with third-party clients. It checks that a third-party parser finds the payment and the
// totals in WeChat Pay's bill, and prints a line for each check that passed.
//
// The merchant's settings must be in the environment; see statement_sdks_test.go.
const assert = require('node:assert/strict')
const { createHash } = require('node:crypto')
const { AlipaySdk } = require('alipay-sdk')
const { Wechatpay, Formatter } = require('wechatpay-axios-plugin')

const env = process.env
const held = what => console.log(what)

async function wechat() {
  const api = new Wechatpay({
    baseURL: env.SIMULATOR, mchid: env.MCH_ID, serial: env.SERIAL, privateKey: env.PRIVATE_KEY, certs: { [env.PUBLIC_KEY_ID]: env.PUBLIC_KEY },
  }).v3
  const { data: place } = await api.bill.tradebill.get({ params: { bill_date: env.DAY, bill_type: 'ALL' } })
  const params = Object.fromEntries(new URL(place.download_url).searchParams)
  const { data: file } = await api.billdownload.file.get({ params, responseType: 'arraybuffer', transformResponse: [data => data] })
  assert.equal(createHash('sha1').update(file).digest('hex'), place.hash_value)
  const { rows, summary } = Formatter.castCsvBill(file)
  assert.equal(rows.length, 1)
  assert.deepEqual([rows[0]['商户订单号'], rows[0]['订单金额'], rows[0]['交易状态']], ['tea1', '12.50', 'SUCCESS'])
  assert.deepEqual([summary['总交易单数'], summary['订单总金额']], ['1', '12.50'])
  held("WeChat Pay's trade bill")
}

async function alipay() {
  const sdk = new AlipaySdk({
    appId: env.APP_ID, privateKey: env.ALIPAY_PRIVATE_KEY, alipayPublicKey: env.ALIPAY_PUBLIC_KEY, keyType: 'PKCS8', gateway: `${env.SIMULATOR}/gateway.do`,
  })
  const told = await sdk.exec('alipay.data.dataservice.bill.downloadurl.query', { bizContent: { billType: 'trade', billDate: env.DAY } }, { validateSign: true })
  const file = Buffer.from(await (await fetch(told.billDownloadUrl)).arrayBuffer())
  assert.equal(file.subarray(0, 4).toString('latin1'), 'PK\x03\x04')
  held("Alipay's trade bill")
}

wechat().then(alipay).catch(error => { console.error(error.response?.data ?? error); process.exit(1) })
