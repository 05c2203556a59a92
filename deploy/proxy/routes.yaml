service: shop                       # keeps this service's keys apart from others' in the database
defaults:
  guard: optional                   # a request without a key is forwarded unguarded
  scope: header:X-User-Id           # identifies the caller; your gateway sets it, and removes a client's own
  timeout: 20s
routes:
  - path: /payments
    methods: [POST]
    guard: required                 # no payment without a key
    fingerprint: fields             # a retry's body may differ, except in the fields below
    fingerprint_fields: [/order_id, /amount, /currency]
    ends: {"422": release}          # this service validates before it pays, so a corrected request may keep its key
  - path: /refunds/{id}
    methods: [POST]
    guard: required
    upstream_idempotent: true       # the service itself refunds only once for each key
    store_headers: [X-Refund-Id]
  - path: /events
    guard: "off"                    # a streaming response cannot be guarded
