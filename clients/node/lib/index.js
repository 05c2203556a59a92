'use strict'
// The public API; types.d.ts documents it.

const { InDoubtError, InProgressError, LeaseLostError, MismatchError, ResultNotStoredError, RunError, UnavailableError } = require('./errors')
const { storeResponses } = require('./exit')
const { Guard } = require('./guard')
const { once, sql } = require('./sql')
const { leaveTransaction: outsideTransaction } = require('./transaction')
const { Verdict } = require('./verdict')

module.exports = {
  Guard, InDoubtError, InProgressError, LeaseLostError, MismatchError, ResultNotStoredError, RunError, UnavailableError,
  Verdict, once, outsideTransaction, sql, storeResponses
}
