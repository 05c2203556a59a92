'use strict'
// The browser's side of the fetch recipe in docs/browsers.md.
/** @typedef {{ paid: { quantity: number } | null }} Result */

/**
 * Pays for an order. It throws while the result is unknown, and may then be called again.
 * @type {(user: string, order: string, body: string) => Promise<Result>}
 */
async function pay (user, order, body) {
  const name = `payment ${user} ${order}`
  return navigator.locks.request(name, async () => { // tabs and clicks take turns
    let result = await fetchResult(order)
    const stored = JSON.parse(localStorage.getItem(name) ?? 'null')
    if (!result.paid && stored) result = await send(order, stored)
    if (!result.paid && stored?.body !== body) {
      const request = { key: crypto.randomUUID(), body }
      localStorage.setItem(name, JSON.stringify(request))
      result = await send(order, request)
    }
    localStorage.removeItem(name) // it is paid or declined
    return result
  })
}

/** @type {(order: string, request: { key: string, body: string }) => Promise<Result>} */
const send = (order, { key, body }) =>
  fetchResult(order, { method: 'POST', headers: { 'Content-Type': 'application/json', 'Idempotency-Key': key }, body })

/** @type {(order: string, options?: RequestInit) => Promise<Result>} */
async function fetchResult (order, options) {
  const response = await fetch(order, { ...options, signal: AbortSignal.timeout(30_000) })
  if (!response.ok && response.status !== 402) throw new Error(`the result is unknown: ${response.status}`)
  return response.json()
}

const form = document.forms[0]
const { user = '', order = '' } = form.dataset

/** @param {string} message */
const show = (message) => document.querySelector('[role=status]')?.replaceChildren(message)

form.addEventListener('submit', async (event) => {
  event.preventDefault()
  show('Paying…')
  try {
    const { paid } = await pay(user, order, JSON.stringify({ quantity: form.quantity.valueAsNumber }))
    show(paid ? `Paid for ${paid.quantity}.` : 'Declined.')
  } catch {
    show('Your payment may have gone through. Press Pay to finish it; you will not pay twice.')
  }
})
