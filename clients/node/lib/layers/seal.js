'use strict'
// Decides when to seal a transaction. The seal is a statement that makes a COMMIT sent by the handler fail. It also takes the transaction's
// snapshot, so the guard seals as late as possible: just before a statement that may end the transaction or set a savepoint. Most handlers
// send no such statement.

// Matches a command that ends a transaction, at the start of the text or after a semicolon or a comment. A false match only costs
// extra round trips.
const ENDS = /(?:^|[;/\r\n])[^\S\r\n]*(?:commit|end|abort|prepare|rollback(?!\s+to\b))\b/i
// Matches a SAVEPOINT command. The seal, which makes a handler's COMMIT fail, must be set before the savepoint. If it were set
// afterwards, a rollback to the savepoint would remove it.
const SAVES = /(?:^|[;/\r\n])[^\S\r\n]*savepoint\b/i

/** @type {(text: unknown) => boolean} */
const mayEndTransaction = (text) => typeof text !== 'string' || ENDS.test(text)

/** @type {(text: any) => boolean} */
const needsSeal = (text) => mayEndTransaction(text) || SAVES.test(text)

module.exports = { mayEndTransaction, needsSeal }
