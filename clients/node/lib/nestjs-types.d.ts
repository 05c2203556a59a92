import type { DataLayer, RouteOptions } from './types'

export interface IdempotentOptions extends Omit<RouteOptions, 'transaction'> {
  /** As for Express, or the injection token of the client, such as PrismaService. */
  transaction?: boolean | DataLayer | string | symbol | (abstract new (...args: never[]) => unknown)
}

/** Runs a route once per idempotency key, after Nest's guards. A module must provide Guard. */
export function Idempotent (options: IdempotentOptions): MethodDecorator & ClassDecorator
/** Passes the request's Claim to a handler. */
export function CurrentClaim (): ParameterDecorator
