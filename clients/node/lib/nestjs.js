'use strict'
// The NestJS decorators. They add an interceptor, so the key is claimed after Nest's own guards have run. The response is captured
// after Nest's exception filters.
/** @import { CallHandler, ExecutionContext } from '@nestjs/common' with { 'resolution-mode': 'import' } */
/** @import { Request, Response } from 'express' */
/** @import * as api from './nestjs-types' */
/** @import { Progress, Route } from './route' */
/** @typedef {InstanceType<typeof ModuleRef>} Modules */

const { finished } = require('node:stream')
const { Inject, Injectable, Scope, UseInterceptors, createParamDecorator } = require('@nestjs/common')
const { ContextIdFactory, HttpAdapterHost, ModuleRef } = require('@nestjs/core')
const { Observable } = require('rxjs')
const { Guard } = require('./guard')
const { findLayer, isChooser } = require('./layers')
const { addGuardResponses, markRoutes } = require('./openapi')
const { NEST_KEYS } = require('./private')
const { STAND_IN_HINT, testing } = require('./setup')

/**
 * Makes later writes to the response do nothing. After the guard has sent a replay or an error, Nest still tries to send a response of its
 * own.
 * @param {Response} res
 */
function ignoreWrites (res) {
  for (const name of ['setHeader', 'appendHeader', 'removeHeader', 'writeHead', 'write', 'end']) Reflect.set(res, name, () => res)
}

/**
 * Returns the status that Nest will send for a handler's result, unless an outer interceptor interferes. Returns
 * nothing for a handler that responds by itself, through `@Res()` or `@Next()`.
 * @type {(context: ExecutionContext, res: Response, result: any) => number | undefined}
 */
function findStatus (context, res, result) {
  const [controller, handler] = [context.getClass(), context.getHandler()]
  const { getMetadata } = /** @type {any} */ (Reflect)
  const takesResponse = Object.keys(getMetadata(NEST_KEYS.arguments, controller, handler.name) ?? {})
    .some((parameter) => NEST_KEYS.responseArgument.test(parameter))
  if (takesResponse && !getMetadata(NEST_KEYS.passthrough, controller, handler.name)) return undefined
  const redirect = getMetadata(NEST_KEYS.redirect, handler)
  return redirect ? result?.statusCode ?? redirect.statusCode ?? 302 : res.statusCode
}

/** @type {(route: Route, context: ExecutionContext, next: CallHandler) => Observable<unknown>} */
const guardHandler = (route, context, next) => new Observable((subscriber) => {
  /** @type {[Request, Response]} */
  const [req, res] = [context.switchToHttp().getRequest(), context.switchToHttp().getResponse()]
  let started = false
  let completed = false
  /** @type {Partial<Progress>} */
  let progress = {}
  const run = () => {
    started = true
    if (subscriber.closed) return
    subscriber.add(next.handle().subscribe({
      next (value) {
        progress.status = findStatus(context, res, value)
        subscriber.next(value)
      },
      error: (error) => subscriber.error(error),
      complete () {
        completed = true
        subscriber.complete()
      }
    }))
  }
  route.handle(req, res, { run, watch: (given) => { progress = given } }).then(() => {
    if (started) return
    finished(res, () => {
      ignoreWrites(res)
      subscriber.next(undefined)
      subscriber.complete()
    })
  }, (error) => subscriber.error(error))
  // RxJS calls this when the subscription ends. If the handler has neither completed nor responded by then, it counts as failed: it
  // threw, or an outer interceptor stopped waiting for it.
  return () => { progress.failed = !completed && !res.headersSent }
})

/**
 * Returns a function that resolves a request-scoped provider, such as a tenant's DataSource, to the same instance that the request's
 * controller gets.
 * @type {(modules: Modules, token: any) => (req: Request) => Promise<unknown>}
 */
const chooseProvider = (modules, token) => (req) => {
  const context = ContextIdFactory.getByRequest(req)
  const isNew = context !== ContextIdFactory.getByRequest(req) // Nest reuses the context ID only for a request-scoped controller
  if (isNew) modules.registerRequestByContextId(req, context)
  return modules.resolve(token, context, { strict: false })
}

/**
 * Resolves the route's `transaction` option. If the option is an injection token, returns the provider's client. Any other value is
 * returned unchanged.
 * @type {(modules: Modules, option: any) => any}
 */
function findClient (modules, option) {
  if (!['string', 'symbol', 'function'].includes(typeof option) || !option || findLayer(option) || option.transactionProvider) return option
  try {
    return modules.introspect(option).scope === Scope.REQUEST ? chooseProvider(modules, option) : modules.get(option, { strict: false })
  } catch (/** @type {any} */ error) {
    if (isChooser(option)) return option
    if (testing.standIn) return undefined
    throw new TypeError(`@Idempotent has no provider for its transaction: ${error.message}. ${STAND_IN_HINT}`, { cause: error })
  }
}

/** @type {(modules: Modules) => Guard} */
function findGuard (modules) {
  try {
    return modules.get(Guard, { strict: false })
  } catch (error) {
    if (testing.standIn) return new Guard({})
    throw new TypeError(`@Idempotent needs a module that provides Guard. ${STAND_IN_HINT}`, { cause: error })
  }
}

/** @type {typeof api.Idempotent} */
function Idempotent (options) {
  if (options && 'transaction' in options && options.transaction === undefined) {
    throw new TypeError('transaction is undefined: is there a circular import?')
  }
  class IdempotencyInterceptor {
    #modules
    /** @type {Route | undefined} */
    #route

    /** @param {Modules} modules @param {InstanceType<typeof HttpAdapterHost>} host */
    constructor (modules, host) {
      this.#modules = modules
      if ((host.httpAdapter?.getType() ?? 'express') !== 'express') throw new TypeError('@Idempotent needs the Express platform')
    }

    /** Nest calls this at startup, so a missing provider or a wrong option stops the application. */
    onModuleInit () {
      return (this.#route = Guard.createRoute(findGuard(this.#modules), { ...options, transaction: findClient(this.#modules, options?.transaction) }))
    }

    /** @param {ExecutionContext} context @param {CallHandler} next */
    intercept (context, next) {
      if (context.getType() !== 'http') throw new TypeError('@Idempotent guards HTTP routes only')
      return guardHandler(this.#route ?? this.onModuleInit(), context, next)
    }
  }
  Inject(ModuleRef)(IdempotencyInterceptor, undefined, 0)
  Inject(HttpAdapterHost)(IdempotencyInterceptor, undefined, 1)
  Injectable()(IdempotencyInterceptor)
  return (/** @type {any} */ target, /** @type {any} */ name = undefined, /** @type {any} */ descriptor = undefined) => {
    markRoutes(target, name, options ?? {})
    return /** @type {any} */ (UseInterceptors(IdempotencyInterceptor)(target, name, descriptor))
  }
}

/** @type {typeof api.CurrentClaim} */
const CurrentClaim = createParamDecorator((_, context) => context.switchToHttp().getRequest().claim)

module.exports = { CurrentClaim, Idempotent, addGuardResponses }
