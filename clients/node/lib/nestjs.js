'use strict'
// The NestJS decorators. An interceptor runs after Nest's guards, and the response is captured after its exception filters.
/** @import { CallHandler, ExecutionContext } from '@nestjs/common' with { 'resolution-mode': 'import' } */
/** @import { Request, Response } from 'express' */
/** @import * as api from './nestjs-types' */
/** @import { Route } from './route' */

const { finished } = require('node:stream')
const { Inject, Injectable, UseInterceptors, createParamDecorator } = require('@nestjs/common')
const { HttpAdapterHost, ModuleRef } = require('@nestjs/core')
const { Observable } = require('rxjs')
const { Guard } = require('./index')
const { findLayer } = require('./layers')

/**
 * Nest sends whatever an interceptor emits, so a response that the guard has sent must ignore it.
 * @param {Response} res
 */
function ignoreWrites (res) {
  for (const name of ['setHeader', 'appendHeader', 'removeHeader', 'writeHead', 'write', 'end']) Reflect.set(res, name, () => res)
}

/** @type {(route: Route, req: Request, res: Response, next: CallHandler) => Observable<unknown>} */
const guardHandler = (route, req, res, next) => new Observable((subscriber) => {
  let started = false
  let completed = false
  let failed = false
  const run = () => {
    started = true
    if (subscriber.closed) return
    subscriber.add(next.handle().subscribe({
      next: (value) => subscriber.next(value),
      error: (error) => subscriber.error(error),
      complete () {
        completed = true
        subscriber.complete()
      }
    }))
  }
  route.handle(req, res, { run, watchErrors: () => () => failed }).then(() => {
    if (started) return
    finished(res, () => {
      ignoreWrites(res)
      subscriber.next(undefined)
      subscriber.complete()
    })
  }, (error) => subscriber.error(error))
  // This runs after an error, and when an outer interceptor gives up on the handler.
  return () => { failed = !completed && !res.headersSent }
})

/** @type {typeof api.Idempotent} */
function Idempotent (options) {
  if (options && 'transaction' in options && options.transaction === undefined) {
    throw new TypeError('transaction is undefined: is there a circular import?')
  }
  class IdempotencyInterceptor {
    #modules
    /** @type {Route | undefined} */
    #route

    /** @param {InstanceType<typeof ModuleRef>} modules @param {InstanceType<typeof HttpAdapterHost>} host */
    constructor (modules, host) {
      this.#modules = modules
      if ((host.httpAdapter?.getType() ?? 'express') !== 'express') throw new TypeError('@Idempotent needs the Express platform')
    }

    /** Nest calls this at startup, so a missing provider or a wrong option stops the application. */
    onModuleInit () {
      /** @type {(token: any) => any} */
      const find = (token) => this.#modules.get(token, { strict: false })
      const { transaction } = options ?? {}
      const client = !transaction || transaction === true || findLayer(transaction) ? transaction : find(transaction)
      return (this.#route = Guard.createRoute(find(Guard), { ...options, transaction: client }))
    }

    /** @param {ExecutionContext} context @param {CallHandler} next */
    intercept (context, next) {
      if (context.getType() !== 'http') throw new TypeError('@Idempotent guards HTTP routes only')
      const http = context.switchToHttp()
      return guardHandler(this.#route ?? this.onModuleInit(), http.getRequest(), http.getResponse(), next)
    }
  }
  Inject(ModuleRef)(IdempotencyInterceptor, undefined, 0)
  Inject(HttpAdapterHost)(IdempotencyInterceptor, undefined, 1)
  Injectable()(IdempotencyInterceptor)
  return UseInterceptors(IdempotencyInterceptor)
}

/** @type {typeof api.CurrentClaim} */
const CurrentClaim = createParamDecorator((_, context) => context.switchToHttp().getRequest().claim)

module.exports = { CurrentClaim, Idempotent }
