// This script replaces Stripe.js (docs.stripe.com/js) in a shop's page. It provides confirmPayment, confirmation
// tokens and a Payment Element that offers Stripe's test cards. Its requests go to the simulator that served the
// script.
'use strict';
(() => {
  const server = new URL(document.currentScript.src).origin
  const cards = [
    ['pm_card_visa', '4242 4242 4242 4242: pays'],
    ['pm_card_chargeDeclined', '4000 0000 0000 0002: is declined'],
    ['pm_card_authenticationRequired', '4000 0027 6000 3184: asks its buyer first'],
  ]

  async function ask(path, parameters) {
    const response = await fetch(server + path, { method: 'POST', body: new URLSearchParams(parameters) })
    return response.json()
  }

  class Element {
    constructor() {
      this.choice = document.createElement('select')
      this.choice.name = 'simulated-card'
      for (const [method, text] of cards) this.choice.add(new Option(text, method))
    }

    mount(where) {
      const label = document.createElement('label')
      label.append('Simulated card ', this.choice)
      const place = typeof where === 'string' ? document.querySelector(where) : where
      place.replaceChildren(label)
      for (const told of this.ready ?? []) queueMicrotask(told)
    }

    on(event, told) {
      if (event === 'ready') this.ready = [...this.ready ?? [], told]
      return this
    }

    unmount() { this.choice.closest('label')?.remove() }

    destroy() { this.unmount() }
  }

  class Elements {
    constructor(options) { this.options = options }

    create() {
      this.element = new Element()
      return this.element
    }

    getElement() { return this.element ?? null }

    async submit() { return {} }
  }

  globalThis.Stripe = key => {
    if (!/^pk_test_/.test(key)) throw new Error('the publishable key begins with pk_test_')
    return {
      elements: (options = {}) => new Elements(options),

      async confirmPayment({ elements, clientSecret = elements.options.clientSecret, confirmParams = {}, redirect = 'always' }) {
        const told = await ask('/stripe.js/confirm', {
          client_secret: clientSecret, payment_method: elements.element.choice.value, return_url: confirmParams.return_url ?? '',
        })
        if (told.error) return { error: told.error }
        const next = told.next_action?.redirect_to_url?.url
        if (next || redirect === 'always') {
          const back = new URL(next ?? confirmParams.return_url)
          if (!next) {
            back.searchParams.set('payment_intent', told.id)
            back.searchParams.set('payment_intent_client_secret', clientSecret)
            back.searchParams.set('redirect_status', told.status)
          }
          location.assign(back)
          return new Promise(() => {})
        }
        return { paymentIntent: told }
      },

      async createConfirmationToken({ elements }) {
        const told = await ask('/stripe.js/confirmation_tokens', {
          payment_method: elements.element.choice.value,
          types: elements.options.allowedPaymentMethodTypes ? 'allowed_payment_method_types' : elements.options.paymentMethodTypes ? 'payment_method_types' : '',
          setup_future_usage: elements.options.setupFutureUsage ?? '',
        })
        return told.error ? { error: told.error } : { confirmationToken: told }
      },

      async retrievePaymentIntent(clientSecret) {
        const told = await ask('/stripe.js/retrieve', { client_secret: clientSecret })
        return told.error ? { error: told.error } : { paymentIntent: told }
      },
    }
  }
})()
