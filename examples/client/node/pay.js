// Pays an order once, however often it is run.
//
//     npm install
//     PAYONCE_API_KEY=... node pay.js ORDER AMOUNT CURRENCY [PROVIDER]
//
// AMOUNT is in minor units: 1000 CNY is 10.00 yuan. PAYONCE_URL says where
// payonce is, PAYONCE_BUDGET for how many seconds to try (300). Run it again
// with the same arguments to resume. Exit codes: 0 paid, 1 refused permanently,
// 2 result not known yet (after any other error), 64 wrong usage.
//
// Needs Node.js 26 or newer.
'use strict';

const { randomUUID } = require('node:crypto');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { default: axios } = require('axios');
const { default: axiosRetry, retryAfter } = require('axios-retry');

const [PAID, REFUSED, UNKNOWN, USAGE] = [0, 1, 2, 64];
const budget = Math.ceil(1000 * Number(process.env.PAYONCE_BUDGET ?? 300));
const deadline = performance.now() + budget;
const signal = AbortSignal.timeout(budget);

/** @param {number} attempt */
const jitter = (attempt) => Math.random() * Math.min(10_000, 100 * 2 ** attempt);

/** @param {import('axios').AxiosResponse} response */
const isUnfinished = ({ status, headers }) => 'retry-after' in headers || [408, 429].includes(status) || status >= 500;

const payonce = axios.create({
  baseURL: process.env.PAYONCE_URL ?? 'http://127.0.0.1:8080',
  headers: { Authorization: `Bearer ${process.env.PAYONCE_API_KEY}` },
  timeout: 40_000, // for one try: longer than the server's --provider-deadline
  maxRedirects: 0, // so that the API key is never sent to another address
  validateStatus: null,
  signal,
});
// Only an unfinished response throws, as a network error does. axios-retry then sends the same request again.
payonce.interceptors.response.use((response) => {
  console.error(`${response.status}: ${JSON.stringify(response.data)}`); // A charge has the buyer's QR code or link.
  if (isUnfinished(response)) throw new axios.AxiosError('unfinished', undefined, response.config, null, response);
  return response;
});
axiosRetry(payonce, {
  retries: Infinity,
  retryCondition: (error) => !signal.aborted && performance.now() + retryAfter(error) < deadline,
  retryDelay: (attempt, error) => retryAfter(error) + jitter(attempt),
  shouldResetTimeout: true,
});

/**
 * Returns the order's idempotency key, and whether it is new. A shop keeps the key in its order's row instead.
 * @param {string} order
 */
function storeKey(order) {
  const [path, key] = [`${order}.key`, randomUUID()];
  const draft = fs.openSync(`${path}.${key}`, 'wx');
  fs.writeSync(draft, key);
  fs.fsyncSync(draft);
  fs.closeSync(draft);
  try {
    fs.linkSync(`${path}.${key}`, path); // Of several processes, only one can create the link.
    return { key, isNew: true };
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
    return { key: fs.readFileSync(path, 'ascii').trim(), isNew: false };
  } finally {
    fs.unlinkSync(`${path}.${key}`);
  }
}

/** @param {string[]} words */
async function pay([order, amount, currency, provider = 'alipay']) {
  const { key, isNew } = storeKey(order);
  // A retry with this key must send the same bytes, so include nothing that changes, such as a timestamp.
  const body = { order_id: order, provider, amount: Number(amount), currency, subject: `Order ${order}` };
  const { status, data, config } = await payonce.post('/v1/charges', body, { headers: { 'Idempotency-Key': key } });
  if (status !== 201) {
    if (['new_key', 'never'].includes(data?.retry)) return REFUSED;
    // Any other rejection, such as 401, does not show whether an earlier try has paid.
    return isNew && !config['axios-retry'].retryCount ? REFUSED : UNKNOWN;
  }
  for (let attempt = 0; ; attempt++) {
    const { status: found, data: charge } = await payonce.get(`/v1/charges/${data.charge_id}`);
    if (found !== 200) return UNKNOWN;
    if (charge.status === 'failed') return REFUSED;
    if (charge.status === 'succeeded') {
      console.log(JSON.stringify(charge));
      return PAID;
    }
    await sleep(jitter(attempt), null, { signal });
  }
}

/** @param {string[]} words */
async function main(words) {
  const form = /^[\w-]{1,64} [1-9]\d{0,14} [A-Z]{3}$/.test(words.slice(0, 3).join(' '));
  if (!form || words.length > 4 || !process.env.PAYONCE_API_KEY) {
    console.error('usage: PAYONCE_API_KEY=... node pay.js ORDER AMOUNT CURRENCY [PROVIDER]');
    return USAGE;
  }
  try {
    return await pay(words);
  } catch (error) { // Whatever went wrong, the money may have moved.
    console.error('the result is unknown:', error.message); // The whole error would show the API key.
    return UNKNOWN;
  }
}

main(process.argv.slice(2)).then((code) => {
  process.exitCode = code;
});
