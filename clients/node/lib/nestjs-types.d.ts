import type { RouteOptions } from './types'

export interface IdempotentOptions extends Omit<RouteOptions, 'transaction'> {
  /**
   * Takes the same values as for Express, or the injection token of a database client, such as DataSource or PrismaService. That client may
   * be request-scoped.
   */
  transaction?: RouteOptions['transaction'] | string | symbol | (abstract new (...args: never[]) => unknown)
}

/** Runs a route once per idempotency key, after Nest's guards. A module must provide Guard. */
export function Idempotent (options: IdempotentOptions): MethodDecorator & ClassDecorator
/** Passes the request's Claim to a handler. */
export function CurrentClaim (): ParameterDecorator
/** Adds the guard's responses and response headers to the guarded operations in a document of `@nestjs/swagger`, and returns it. */
export function addGuardResponses<Document extends { paths: Record<string, object> }> (document: Document): Document
