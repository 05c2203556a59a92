import type { NextFunction, Request } from 'express'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ClientBase, Pool, PoolConfig } from 'pg'

/** A pg client inside a transaction. */
export type Client = Pick<ClientBase, 'query'>
/** An open transaction of pg or Knex. */
export type Transaction = Client | { raw (sql: string, bindings: never): PromiseLike<unknown> }
export type Middleware = (req: IncomingMessage, res: ServerResponse, next: NextFunction) => void
export type Scope = string | number | bigint
export type ScopeFunction = (req: Request) => Scope | null | undefined | Promise<Scope | null | undefined>

/** A handler's view of its idempotency key. */
export interface Claim {
  readonly key: string
  /** A UUID for a provider's idempotency key: the same for every attempt at this request. */
  readonly downstreamKey: string
  /** An earlier attempt may have done the work: check before repeating it. */
  readonly recovered: boolean
  /** The transaction of a route with `transaction: true`. The guard commits it. */
  readonly tx: Client
  /** Declares that this attempt had no effect, so a retry runs the handler again. */
  release (): void
  /** Fences a transaction of your own: throws LeaseLostError, or blocks takeovers until tx ends. */
  hold (tx: Transaction): Promise<void>
}

export interface RouteOptions {
  /** Identifies the authenticated caller. A request without a scope is rejected. */
  scope: Scope | ScopeFunction
  /** Commits the writes on `req.claim.tx` together with the response. After a failure the handler runs again. */
  transaction?: boolean
  /** The handler checks `req.claim.recovered`, so it may run again for a key in doubt. */
  recovers?: boolean
  /** Seconds that a claim outlives its process. Default 60. */
  lease?: number
  /** Seconds that a response is replayed. Default 86400. */
  ttl?: number
  /** Bytes of the largest request body and stored response. Default 1 MiB. */
  limit?: number
  /** More response headers to replay. */
  store?: string[]
}

/** Settings for the guard's own pools, or a pool reserved for the guard. */
export interface GuardOptions extends PoolConfig { pool?: Pool, schema?: string }
/** ttl is in seconds. Default 30 days. */
export interface OnceOptions { scope: string, key: string, ttl?: number, schema?: string }
export interface LegacyOptions extends Omit<RouteOptions, 'scope' | 'transaction'> {
  pool: Pool
  schema?: string
  scope: Scope | ScopeFunction | null
}

export class Guard {
  constructor (options: GuardOptions)
  /** Returns middleware that runs a route once per Idempotency-Key. Put it after authentication. */
  express (options: RouteOptions): Middleware
  /** Runs work in a new transaction unless the key was seen before. Returns whether it ran. */
  once (options: Omit<OnceOptions, 'schema'>, work: (tx: Client) => unknown): Promise<boolean>
  /** Installs or upgrades the guard's SQL. */
  install (): Promise<void>
  /** Closes the guard's own pools. */
  close (): Promise<void>
}

/** Another attempt has taken the key over. Roll back. */
export class LeaseLostError extends Error {}
/** Returns true the first time a key is seen. Do the work in the same transaction. */
export function once (tx: Transaction, options: OnceOptions): Promise<boolean>
/** Returns one statement that installs or upgrades the guard. It is safe to run again. */
export function sql (schema?: string): string
/** Like Guard.express, but a null scope leaves a request unguarded and a 408 is stored. */
export function idempotencyGuard (options: LegacyOptions): Middleware

declare global {
  namespace Express {
    interface Request {
      /** Set on guarded routes. */
      claim: Claim
    }
  }
}
