import type { Claim, Doubt, Guard } from './types'

/**
 * Replaces the guard with a stand-in that needs none of the guard's SQL. Every request then runs its handler, with or without a key, and
 * nothing is de-duplicated. Call it before the app is built.
 * A route's transaction still commits or rolls back, except in two cases, where no transaction is opened:
 * - If you pass `tx`, the handler gets it as `claim.tx`.
 * - Otherwise, if the route's database client is a mock, the handler gets that mock as `claim.tx`.
 *
 * Returns a function that turns the stand-in off. It throws unless `NODE_ENV` is `test`, or the program runs under
 * Jest, Vitest or `node --test`.
 */
export function useStandIn (options?: { tx?: unknown }): () => void
/** Returns a claim for calling a handler directly. */
export function createClaim<Tx = Claim['tx']> (values?: Partial<Claim<Tx>>): Claim<Tx>
/** Returns a doubt for calling a reconciler's functions directly. */
export function createDoubt<Note> (values: Partial<Doubt<Note>> & { note: Note }): Doubt<Note>
/**
 * Cleans up after a test: deletes idempotency keys, and closes the guard's connections. The guard must connect as the owner of its schema.
 * - In a test database, it deletes every key. A test database is the one that you name in `database`. If you name none, it is any database
 *   with the word `test` in its name, such as `shop_test`.
 * - In any other database, it warns once and deletes only the keys that this process has claimed. It repeats that cleanup when the guard
 *   closes or the process ends.
 */
export function reset (guard: Guard, options?: { database?: string }): Promise<void>
