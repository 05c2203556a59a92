import type { Claim, Guard } from './types'

/**
 * Runs guarded handlers without the guard's SQL, with or without a key, and de-duplicates nothing. Call it before the app is built.
 * A route's transaction still commits or rolls back, unless its client is a mock or `tx` is given, which then becomes `claim.tx`.
 * Returns a function that turns the stand-in off. With `NODE_ENV=production`, it throws outside a test runner.
 */
export function useStandIn (options?: { tx?: unknown }): () => void
/** Returns a claim for calling a handler directly. */
export function createClaim<Tx = Claim['tx']> (values?: Partial<Claim<Tx>>): Claim<Tx>
/**
 * Deletes the test's keys and closes the guard's connections. The guard must connect as the owner of its schema.
 * It deletes every key if the guard's database is `database`, or without that option, if its name has the word `test`, as `shop_test` does.
 * Elsewhere it warns once and deletes only the keys that this process has claimed, and does so again when the guard closes or the process ends.
 */
export function reset (guard: Guard, options?: { database?: string }): Promise<void>
