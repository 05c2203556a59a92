// The printed checkout's provider client, for the tests' ledger. A card names an account of the ledger.

/** @type {(method: string, path: string, query: Record<string, any>) => Promise<any>} */
async function call (method, path, query) {
  const response = await fetch(`http://${process.env.PROVIDER}${path}?${new URLSearchParams(query)}`, { method })
  const body = await response.json()
  if (!response.ok && !body?.charges) throw new Error(`the provider responded ${response.status}`)
  return body
}

/** @type {(customer: string, method: string, query: Record<string, any>) => Promise<any>} */
async function callCharges (customer, method, query) {
  if (customer !== 'cus_shop') throw new Error(`the checkout passed the customer ${customer}`)
  return call(method, '/charges', query)
}

/** @type {(key: string, amount: number, card: string, customer: string) => Promise<object>} */
export const charge = (key, amount, card, customer) => callCharges(customer, 'POST', { order: card, key, amount })
/** @type {(key: string, since: Date, customer: string) => Promise<object[]>} */
export const findCharges = async (key, since, customer) => (await callCharges(customer, 'GET', { key })).charges
/** @type {(key: string, charge: string) => Promise<string>} */
export const refund = async (key, charge) => (await call('POST', '/refunds', { key, charge })).status
/** @type {(key: string, charge: string) => Promise<string>} */
export const findRefund = async (key, charge) => (await call('GET', '/refunds', { key, charge })).status
