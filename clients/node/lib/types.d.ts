// eslint-disable-next-line @typescript-eslint/ban-ts-comment
// @ts-ignore A worker need not have the types of Express.
import type { NextFunction, Request } from 'express'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ClientBase, Pool, PoolConfig } from 'pg'

/** A pg client inside a transaction. */
export type Client = Pick<ClientBase, 'query'>
/** An open transaction of pg, Knex, Prisma, Drizzle or TypeORM. */
export type Transaction =
  | Client
  | { query (sql: string, parameters: never): Promise<unknown> }
  | { raw (sql: string, bindings: never): PromiseLike<unknown> }
  | { $queryRawUnsafe (sql: string, ...values: never[]): PromiseLike<unknown> }
  | { execute (sql: never): PromiseLike<unknown>, rollback (): never }
/** The application's pg.Pool, Knex instance, Prisma client, Drizzle database or TypeORM DataSource. */
export type DataLayer =
  | Pool
  | { transactionProvider: unknown }
  | { $transaction: unknown }
  | { $client: Pool }
  | { createQueryRunner: unknown }
export type Middleware = (req: IncomingMessage, res: ServerResponse, next: NextFunction) => void
/**
 * A function of the request. The method syntax makes TypeScript check the parameter loosely (bivariantly), so the function may take the
 * application's own subtype of Request.
 */
export type RequestFunction<T> = { call (req: Request): T | Promise<T> }['call']
export type ScopePart = string | number | bigint
export type Scope = ScopePart | readonly ScopePart[]
export type ScopeFunction = RequestFunction<ScopePart | readonly (ScopePart | null | undefined)[] | null | undefined>
export type Key = string | number | bigint | null | undefined
export type KeyFunction = RequestFunction<Key>
/** A fingerprint function returns text, bytes or a JSON value to compare. If it returns nothing, the bytes of the body are compared. */
export type Fingerprint = 'raw' | 'json' | RequestFunction<unknown>

/**
 * What an attempt's response means for its key, and for the handler's writes in the route's transaction.
 * - success: the response is stored, and the writes commit.
 * - failure: the response is stored, and the writes roll back. A decline is an example.
 * - no_effect: the writes roll back, and a retry runs the handler again.
 * - unknown: the writes roll back, and the key is in doubt.
 */
export type Result = 'success' | 'failure' | 'no_effect' | 'unknown'
/** The response after error handling. Header names are in lowercase. */
export interface CapturedResponse { status: number, headers: Record<string, string>, body: Buffer }
export type Classify = (response: CapturedResponse) => Result | null | undefined | Promise<Result | null | undefined>

/** Declare `interface Register { tx: Knex.Transaction }` in the module 'payonce' to give req.claim.tx that type. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type
export interface Register {}

/** A handler's view of its idempotency key. */
export interface Claim<Tx = Register extends { tx: infer Registered } ? Registered : Client> {
  /** The scope as it is stored. Send it and the key to a provider as metadata, for `Guard.confirmPaid`. */
  readonly scope: string
  /** Empty if the key is optional and the request has none. */
  readonly key: string
  /** A UUID to send to a provider as its idempotency key. It is the same for every attempt at this request. */
  readonly downstreamKey: string
  /**
   * Returns 20 capital letters and digits that identify one provider call, and are the same for every attempt.
   * Give each call its own step. A call that already sends `downstreamKey` must keep it.
   */
  reference (step: string): string
  /** When the first attempt at this request began. */
  readonly firstAttemptAt: Date
  /** True if an earlier attempt may have done the work. Check whether it did before you repeat the work. */
  readonly recovered: boolean
  /** The data layer's own transaction object, on a route with `transaction`. The guard commits it. */
  readonly tx: Tx
  /** Declares that this attempt had no effect, so a retry runs the handler again. */
  release (): void
  /** Declares that the result is unknown, so the key stays in doubt. */
  abandon (): void
  /**
   * Protects a transaction that you opened yourself: throws LeaseLostError if another attempt has the key, and otherwise blocks
   * takeovers until tx ends.
   */
  hold (tx: Transaction): Promise<void>
}

export interface RouteOptions {
  /** Identifies the authenticated caller, such as `[tenant, user]`. A request with a missing part is rejected. */
  scope: Scope | ScopeFunction
  /**
   * Commits the handler's writes together with the response. After a 5xx response, they roll back, and a retry runs the handler again. If
   * the handler failed without using the transaction, the key is left in doubt instead. A handler that calls a provider
   * also needs `recovers`.
   * - Pass your database client, such as a pg Pool, and the handler's calls on it join the transaction (see `ambient`).
   * - Pass a function to choose that client for each request.
   * - Pass `true`, and only calls on `claim.tx` join the transaction.
   */
  transaction?: boolean | DataLayer | RequestFunction<DataLayer>
  /**
   * Whether calls on the application's client join the transaction automatically. If false, only calls on `claim.tx` do. Set it to false if
   * requests share a queue or a batch of queries, because one request's query could then join another request's transaction. Default true.
   */
  ambient?: boolean
  /**
   * How to decide whether two bodies are the same request: by their bytes (the default), as JSON, or by the result of a function.
   */
  fingerprint?: Fingerprint
  /** Finds the key in the request. Default: the Idempotency-Key header. */
  key?: KeyFunction
  /**
   * Says what the key is for, in a JSON object of at most 2048 bytes. Unless its first attempt succeeds or calls
   * `release`, the key is kept until `Guard.reconcile` settles it. A retry then runs only with `recovers`, and only
   * within 23 hours. A note implies `durableClaim`.
   */
  note?: RequestFunction<object>
  /** Runs a request without a key unguarded instead of rejecting it. */
  optional?: boolean
  /**
   * Decides whether a response is a success, a failure or another Result. If it returns nothing, the status decides. If it throws, the
   * result is unknown.
   */
  classify?: Classify
  /** Set this if the handler checks `req.claim.recovered`. The handler may then run again for a key in doubt. */
  recovers?: boolean
  /**
   * Commits the claim before the handler runs, even if a test has wrapped the request in its own transaction. `recovers` does this too.
   * Without either option, the claim normally rolls back with the test's transaction. Outside such tests, it always commits first.
   */
  durableClaim?: boolean
  /**
   * How many seconds a key stays claimed after its process has died. A running handler keeps its key for up to
   * ten leases. Default 60.
   */
  lease?: number
  /** Seconds that a response is replayed. Default 86400. */
  ttl?: number
  /** The maximum size, in bytes, of a request body and of a stored response. Default 1 MiB. */
  limit?: number
  /** Seconds that a duplicate waits for the first request, to get its response instead of 409. Default 0. */
  wait?: number
  /** Additional response headers to store and replay. */
  store?: string[]
}

export interface RunOptions extends Pick<RouteOptions, 'ambient' | 'recovers' | 'durableClaim' | 'lease' | 'wait'> {
  /** Commits the function's writes together with its result. If the function throws, they roll back, and a retry runs it again. */
  transaction?: boolean | DataLayer
  /** Like a route's note, but a value. */
  note?: object
  /** Seconds that a result is replayed. Default 1,095 days. */
  ttl?: number
  /** The maximum size of a stored result, in bytes. Default 1 MiB. */
  limit?: number
  /** Aborts the call with the signal's reason, but only before the function has started. It never interrupts the function. */
  signal?: AbortSignal
}
/** The type of a value after a round trip through JSON. A Date, for example, becomes a string. */
export type Json<T> = unknown extends T ? T : T extends void ? null : JsonMember<T>
type JsonMember<T> = T extends { toJSON (): infer Written } ? Written : T extends object ? { [Name in keyof T]: JsonMember<T[Name]> } : T
/**
 * The first call and a replay get the same value, decoded from the stored JSON. A value that is not JSON is returned
 * unchanged, and only to the call that ran the function.
 */
export interface RunResult<T> { value: Json<T>, replayed: boolean }

// eslint-disable-next-line @typescript-eslint/no-explicit-any
type AnyNote = any
/** A key with a note, whose attempts may have charged. */
export interface Doubt<Note = AnyNote>
  extends Pick<Claim, 'scope' | 'key' | 'downstreamKey' | 'reference' | 'firstAttemptAt'> {
  readonly note: Note
  /** In `settle`, the stored response, which the client may have seen. A verdict never replaces it. */
  readonly response: { status: number, headers: Record<string, string>, body: Buffer } | null
}
/** What a retry gets: a route's response, whose body is a JSON value or a Buffer, or a job's value. */
export type VerdictResponse = { status: number, body?: unknown, headers?: Record<string, string> } | { value: unknown }
export class Verdict {
  private constructor ()
  readonly kind: 'paid' | 'unpaid' | 'unknown'
  /** The provider has a charge, and `settle` has recorded it. Pass a success only if the order is fulfilled. */
  static paid (response: VerdictResponse): Verdict
  /**
   * The provider has no charge. Pass a decline. This counts as unknown until ten leases and an hour after the last
   * attempt began, unless `closed` says that the reference can never be paid.
   */
  static unpaid (response: VerdictResponse, options?: { closed?: boolean }): Verdict
  /** Rolls back the writes of `settle`. The key is examined again later. */
  static unknown (): Verdict
}
export interface ReconcileOptions extends Pick<RouteOptions, 'ambient'> {
  /** Examines only keys whose note contains this object, such as `{ kind: 'purchase' }`. */
  match?: object
  /** The most keys of one pass. Default 1000. */
  limit?: number
  /** Ends the pass after its current key. */
  signal?: AbortSignal
}
/** A key is stale if it was claimed or settled during its look-up, and failed after an exception. */
export interface ReconcileCounts {
  paid: number
  unpaid: number
  unknown: number
  stale: number
  failed: number
  /** The part of `unpaid` that contradicts a stored success or a paid verdict. Check the look-up's identifier. */
  contradicted: number
}

/**
 * By default, the guard creates its own pools from these pg settings, and `max` is 10 for each. To supply a pool instead, pass it as
 * `pool`, and use it for nothing else.
 */
export interface GuardOptions extends PoolConfig {
  /** The application's client, whose current connection settings the guard reads for each new connection. */
  settingsFrom?: DataLayer
  pool?: Pool
  schema?: string
  /** Seconds for connecting and claiming, after which a request gets 503. Default 2. */
  claimTimeout?: number
  /** How many duplicates may use `wait` at the same time. Further duplicates are refused without waiting. Default 256. */
  maxWaiters?: number
  /** Whether a browser's page navigation gets the guard's own errors as an HTML page instead of JSON. Default true. */
  htmlRefusals?: boolean
}
/** `role` is an existing role that gets access to the guard instead of payonce_app. */
export interface InstallOptions { role?: string }
/** ttl is in seconds. Default 1,095 days. */
export interface OnceOptions { scope: string, key: string, ttl?: number, schema?: string }

export class Guard {
  constructor (options: GuardOptions)
  /** Returns middleware that runs a route once per Idempotency-Key. Put it after authentication. */
  express (options: RouteOptions): Middleware
  /**
   * Calls `work` and stores its result. A later call with the same scope and key gets that result without running `work`. `args` is a JSON
   * value that must be the same in all of these calls.
   * If `work` throws, the promise rejects with that exception. Bad input, or a database without the guard's SQL, causes a TypeError or a
   * RangeError. An aborted `signal` rejects with its reason. Any other failure is a RunError.
   */
  run<T, Tx = Claim['tx']> (scope: Scope, key: string, args: unknown, work: (claim: Claim<Tx>) => T, options?: RunOptions): Promise<RunResult<Awaited<T>>>
  /**
   * Makes one pass over the keys with a note that are due. `lookUp` asks the provider, outside any transaction.
   * `settle` writes rows in a transaction of `client` that has locked the key, and that commits only if the verdict
   * is accepted. An exception for one key is logged, and the pass goes on. `true` stands for the guard's own pool.
   */
  reconcile<Found, Tx = Claim['tx'], Note = AnyNote> (
    client: DataLayer | true,
    lookUp: (doubt: Doubt<Note>) => Found | PromiseLike<Found>,
    settle: (tx: Tx, doubt: Doubt<Note>, found: Found) => Verdict | Promise<Verdict>,
    options?: ReconcileOptions
  ): Promise<ReconcileCounts>
  /**
   * Settles one key for a provider's webhook, and returns whether the transaction committed. `settle` returns the
   * verdict paid or unknown. It also runs if the key needs no verdict; the note is then null. If the key is not
   * stored at all, the downstream key is empty and the first attempt's time is 0.
   */
  confirmPaid<Tx = Claim['tx'], Note = AnyNote> (
    client: DataLayer | true,
    scope: Scope,
    key: string,
    settle: (tx: Tx, doubt: Doubt<Note | null>) => Verdict | Promise<Verdict>,
    options?: Pick<RouteOptions, 'ambient'>
  ): Promise<boolean>
  /**
   * Runs work in a new transaction unless the key was seen before. Returns whether it ran. It covers only writes to this database; for
   * other work, use `run`.
   */
  once (options: Omit<OnceOptions, 'schema'>, work: (tx: Client) => unknown): Promise<boolean>
  /** Installs or upgrades the guard's SQL. */
  install (options?: InstallOptions): Promise<void>
  /** Deletes the expired keys of the guard's database, and returns their number. Calls may overlap. */
  purge (): Promise<number>
  /**
   * Throws if the installed SQL is missing or older than this package needs. In NestJS, this check runs at startup, and its error is
   * logged. Other problems, such as a missing grant or a purge that never runs, are only logged.
   */
  check (): Promise<void>
  /**
   * Waits for running handlers with `transaction: true`, and closes the guard's own connections. It may be called
   * again. NestJS does this when the application closes.
   */
  close (): Promise<void>
}

/** Another attempt has taken the key over. Roll back. */
export class LeaseLostError extends Error {}
/** The base of the errors with which `run` reports that it has no result. */
export class RunError extends Error {}
/** Another attempt is running with this key, or this attempt lost its lease. Retry after `retryAfter` seconds. */
export class InProgressError extends RunError {
  constructor (retryAfter: number)
  readonly retryAfter: number
}
/** The database did not answer, or did not confirm the result or the commit. Retry after `retryAfter` seconds. */
export class UnavailableError extends RunError {
  constructor (retryAfter: number, options?: { cause?: unknown })
  readonly retryAfter: number
}
/**
 * The work may or may not have been done. Stop retrying the job, and alert an operator. Either this attempt called `claim.abandon()`, or an
 * earlier attempt did not finish and the option `recovers` is off. A job with a note also gets this error after
 * 23 hours, and can be retried until its reconciler has stored a result.
 */
export class InDoubtError extends RunError {
  readonly downstreamKey?: string
  readonly firstAttemptAt?: Date
}
/** The key was used with other arguments, or under another schema. A retry cannot succeed. */
export class MismatchError extends RunError {
  /** If true, the attempt with the other arguments may have done the work, and the next two fields describe it. */
  readonly inDoubt: boolean
  readonly downstreamKey?: string
  readonly firstAttemptAt?: Date
}
/**
 * An earlier call ran the work, so acknowledge the job to its queue, and alert an operator.
 * There is no result to return: it was too large or was not JSON, or an operator
 * resolved the key without a result.
 */
export class ResultNotStoredError extends RunError {}
/** Returns true the first time a key is seen. Do the work in the same transaction. It covers only writes to this database; for other work, use `Guard.run`. */
export function once (tx: Transaction, options: OnceOptions): Promise<boolean>
/** Runs work outside the guard's transaction, on another connection. Start and await every query inside work. */
export function outsideTransaction<T> (work: () => T): T
/** Returns one statement that installs or upgrades the guard. It is safe to run again. */
export function sql (schema?: string, options?: InstallOptions): string
/**
 * Middleware that marks where a success is stored. Middleware that was added before it can no longer put the key in
 * doubt, so add it before any middleware that commits. Without it, a success is stored as it leaves the application.
 */
export const storeResponses: Middleware

declare global {
  namespace Express {
    interface Request {
      /** Set on guarded routes. */
      claim: Claim
    }
  }
}
