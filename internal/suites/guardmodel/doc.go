// Package guardmodel tests schema guard against a sequential model of its contract.
// It drives real sessions on a real server in several ways, and checks that the
// model allows the results that they saw.
//
//   - Interleavings: every order of the steps of two and of three sessions, in
//     explicit transactions, from every state that a key can be in, with a
//     clock that the test sets to the microsecond. A step is over when its call
//     has returned or waits for a lock; nothing sleeps.
//   - Histories: sessions that run freely, with the real times of each call and
//     return, checked for linearizability with porcupine.
//   - State machine: long random sequences of calls, generated with rapid and
//     compared result by result.
//   - Attempts: every pair of functions for requests, from every state of a key,
//     with every ending, with and without the functions' shortcuts.
//   - Different keys: transactions on keys of their own, in every order, none of
//     which may fail another in any isolation level.
//   - A suite of directed tests, Run, for every target that the guard claims to
//     work on: PostgreSQL 15 to 18 (package versions), all query exec modes of
//     pgx, and PgBouncer in transaction mode.
//   - Kills: backends and whole servers, killed after each step and under load.
//   - Seeded bugs: faults put into the functions' text, each of which a checker
//     must find, which shows that the checkers can detect bugs.
//
// The functions under test are the installed ones. To change one (for a fake clock,
// a pause point or a seeded bug), a test edits the function's definition in a copy
// of the database, and fails if the text to replace is not found.
package guardmodel
