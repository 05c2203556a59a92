// Package guardmodel tests the guard's SQL functions against a sequential model of
// their contract. It drives real PostgreSQL sessions in several ways, and checks
// that the model allows the results that they saw.
//
//   - Interleavings: two or three sessions run explicit transactions, and their
//     steps are tried in every order. Two-session tests start from every state of
//     a key. Three-session tests start from only four of those states.
//     The test sets the clock to the microsecond.
//     A step is over when its call has returned or waits for a lock; nothing sleeps.
//   - Histories: sessions that run freely, with the real times of each call and
//     return, checked for linearizability with porcupine.
//   - State machine: long random sequences of calls, generated with rapid and
//     compared result by result.
//   - Attempts: each pair of functions that begins and ends a request, such as
//     open_request and close_request. The first is called in every state of a key,
//     and the second with every kind of handler result. Both run with and without
//     their fast paths.
//   - Lifecycles: seeded random calls for one key over days, at each isolation
//     level: claims, renewals, endings, hand-outs to a reconciler and verdicts.
//   - Different keys: transactions that each write their own key, in every order.
//     None may make another fail, even under SERIALIZABLE. Replays and takeovers
//     can cause such a failure, and are covered by TestSerializableReads instead.
//   - Fixed scenarios: the function Run checks them on every target that the guard
//     claims to work on. The targets are PostgreSQL 15 to 18 (see the subpackage
//     "versions"), all query exec modes of pgx, and PgBouncer in transaction mode.
//   - Kills: backends and whole servers, killed after each step and under load.
//   - Seeded bugs: faults put into the functions' text, each of which a checker
//     must find, which shows that the checkers can detect bugs.
//
// The functions under test are the installed ones. To change one (for a fake clock,
// a pause point or a seeded bug), a test edits the function's definition in a copy
// of the database, and fails if the text to replace is not found.
//
// Names such as FF-03 refer to tests/fault-patterns.md.
package guardmodel
