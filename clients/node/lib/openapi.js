'use strict'
// Describes guarded routes in the document of @nestjs/swagger. It only writes metadata for that library to read, so the library
// is not a dependency.
/** @import * as api from './nestjs-types' */

const { RequestMethod } = require('@nestjs/common')
const contract = require('./contract.json')
const { NEST_KEYS } = require('./private')
const { SAFE_METHODS } = require('./request')

const MARK = 'x-idempotent'
const PROBLEM = 'application/problem+json'
const KEY = {
  name: 'Idempotency-Key',
  in: 'header',
  description: contract.problems.key_missing.detail,
  schema: { type: 'string', minLength: 1, maxLength: 255 }
}
const REPLAYED = { description: 'Present if this is the stored response of an earlier request.', schema: { type: 'string', enum: ['true'] } }
const RETRY_AFTER = { description: 'Seconds to wait before a retry.', schema: { type: 'integer' } }

/** @type {{ getMetadata: (key: string, target: object, name?: string | symbol) => any, defineMetadata: (key: string, value: unknown, target: object) => void }} */
const metadata = /** @type {any} */ (Reflect)

/** @type {(name: unknown) => boolean} */
const isKeyName = (name) => typeof name === 'string' && name.toLowerCase() === KEY.name.toLowerCase()

/** @type {(prototype: any, name: string | symbol, options: api.IdempotentOptions) => void} */
function markMethod (prototype, name, { key, optional }) {
  const method = Object.getOwnPropertyDescriptor(prototype, name)?.value
  const verb = typeof method === 'function' ? RequestMethod[metadata.getMetadata(NEST_KEYS.method, method)] : undefined
  if (!verb || SAFE_METHODS.includes(verb)) return
  metadata.defineMetadata(NEST_KEYS.extensions, { ...metadata.getMetadata(NEST_KEYS.extensions, method), [MARK]: true }, method)
  /** @type {{ name: string, in: string }[]} */
  const parameters = metadata.getMetadata(NEST_KEYS.parameters, method) ?? []
  if (key || parameters.some((parameter) => parameter.in === 'header' && isKeyName(parameter.name))) return
  // Reuse the handler's spelling of the header name. Otherwise @nestjs/swagger would list the header twice.
  const spelling = Object.values(metadata.getMetadata(NEST_KEYS.arguments, prototype.constructor, name) ?? {}).map(({ data }) => data).find(isKeyName)
  metadata.defineMetadata(NEST_KEYS.parameters, [...parameters, { ...KEY, name: spelling ?? KEY.name, required: !optional }], method)
}

/**
 * Documents the Idempotency-Key header on a method, or on all methods of a controller. The initial `await` delays the work until the
 * class's other decorators have run.
 * @type {(target: any, name: string | symbol | undefined, options: api.IdempotentOptions) => Promise<void>}
 */
async function markRoutes (target, name, options) {
  await null
  if (name) markMethod(target, name, options)
  else for (const own of Object.getOwnPropertyNames(target.prototype)) markMethod(target.prototype, own, options)
}

/** @type {(existing: any, status: number) => object} */
function addProblems (existing, status) {
  const problems = [...new Map(Object.values(contract.problems).filter((problem) => problem.status === status).map((problem) => [problem.code, problem])).values()]
  const text = { type: 'string' }
  const schema = {
    type: 'object',
    required: ['type', 'code', 'status', 'title', 'detail', 'retry'],
    properties: { type: text, code: { ...text, enum: problems.map(({ code }) => code) }, status: { type: 'integer' }, title: text, detail: text, retry: text }
  }
  const list = problems.map(({ code, title }) => `- \`${code}\`: ${title}.`).join('\n')
  if (existing?.description?.includes(list)) return existing
  const own = existing?.content?.[PROBLEM]
  return {
    ...existing,
    description: [existing?.description, list].filter(Boolean).join('\n\n'),
    content: { ...existing?.content, [PROBLEM]: { ...own, schema: own?.schema ? { anyOf: [own.schema, schema] } : schema } },
    ...problems.some((problem) => problem.retry_after) && { headers: { 'Retry-After': RETRY_AFTER, ...existing?.headers } }
  }
}

/** @type {typeof api.addGuardResponses} */
function addGuardResponses (document) {
  /** @type {(response: any) => any} */
  const resolve = (response) => /** @type {any} */ (document).components?.responses?.[response?.$ref?.split('/').at(-1)] ?? response
  for (const [verb, operation] of Object.values(document.paths).flatMap((path) => Object.entries(path))) {
    if (!operation?.[MARK] || SAFE_METHODS.includes(verb.toUpperCase())) continue
    // Operations may share these objects, so they are copied.
    const responses = (operation.responses = { ...operation.responses })
    for (const status of Object.keys(responses).filter((status) => /^[23]/.test(status))) {
      responses[status] = { ...resolve(responses[status]), headers: { 'Idempotency-Replayed': REPLAYED, ...resolve(responses[status]).headers } }
    }
    for (const status of [400, 409, 422]) responses[status] = addProblems(resolve(responses[status]), status)
  }
  return document
}

module.exports = { addGuardResponses, markRoutes }
