'use strict'
// Decides when a transaction is sealed against the handler's own COMMIT. The seal is a query, so it takes the snapshot.
// It therefore waits for the first statement that needs it, which most handlers never send.

// A command begins the text, or follows a semicolon or a comment. A false match only costs round trips.
const ENDS = /(?:^|[;/\r\n])[^\S\r\n]*(?:commit|end|abort|prepare|rollback(?!\s+to\b))\b/i
// A rollback to a savepoint would remove a later seal.
const SAVES = /(?:^|[;/\r\n])[^\S\r\n]*savepoint\b/i

/** @type {(text: unknown) => boolean} */
const mayEndTransaction = (text) => typeof text !== 'string' || ENDS.test(text)

/** @type {(text: any) => boolean} */
const needsSeal = (text) => mayEndTransaction(text) || SAVES.test(text)

module.exports = { mayEndTransaction, needsSeal }
