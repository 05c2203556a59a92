'use strict'
// Keeps require('./idempotency-guard') working. Needs the payonce package: see docs/middleware.md.

module.exports = require('payonce').idempotencyGuard
