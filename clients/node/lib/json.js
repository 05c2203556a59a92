'use strict'
// Writes canonical JSON (RFC 8785) for fingerprints, and encodes a job's arguments and result.

const { isUtf8 } = require('node:buffer')

const MAX_DEPTH = 200
const MAX_DIGITS = 15 // the number of significant digits that every IEEE double preserves
const LEAST_NORMAL = 2 ** -1022
const DAMAGED = /[\p{Surrogate}\uFFFD]/u
const NUMBER = /-?([\d.]+)(?:e[+-]?\d+)?/iy
const COLON = /\s*:/y

/** @type {(value: unknown) => string} */
const nameType = (value) => Object.prototype.toString.call(value).slice('[object '.length, -1)

/** @type {(token: string, mantissa: string) => boolean} */
function isExactNumber (token, mantissa) {
  const digits = mantissa.replace('.', '').replace(/^0+/, '').length
  const size = Math.abs(Number(token))
  return digits === 0 || (digits <= MAX_DIGITS && size >= LEAST_NORMAL && size < Infinity)
}

/** @type {(text: string, start: number) => number} */
function findStringEnd (text, start) {
  let at = start + 1
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1
  return at + 1
}

/**
 * Whether all JSON parsers would read the same value from this text: no duplicate names, no numbers that get rounded, and no invalid
 * Unicode. The syntax is not checked here; the caller does that with JSON.parse.
 * @param {string} text
 */
function isExact (text) {
  /** @type {(Set<string> | null)[]} One entry per nesting level: an object's property names so far, or null for an array. */
  const open = []
  let string = ''
  for (let at = 0; at < text.length;) {
    const character = text[at]
    let end = at + 1
    if (character === ']' || character === '}') {
      open.pop()
    } else if (character > ' ' && open.length > MAX_DEPTH) {
      return false
    } else if (character === '[' || character === '{') {
      open.push(character === '{' ? new Set() : null)
    } else if (character === '"') {
      end = findStringEnd(text, at)
      string = JSON.parse(text.slice(at, end))
      if (DAMAGED.test(string)) return false
    } else if (character === ':') {
      const names = open.at(-1)
      if (!names || names.has(string)) return false
      names.add(string)
    } else if (character >= '0' && character <= '9') {
      NUMBER.lastIndex = at
      const [token, mantissa] = /** @type {RegExpExecArray} */ (NUMBER.exec(text))
      if (!isExactNumber(token, mantissa)) return false
      end = at + token.length
    }
    at = end
  }
  return true
}

/**
 * Writes a value as JSON with sorted property names. Unlike JSON.stringify, it throws for values such as NaN or a Map, which would get
 * the same text as a different value.
 * @param {any} value
 * @returns {string}
 */
function serialize (value, depth = 0) {
  if (depth > MAX_DEPTH) throw new TypeError('a fingerprint must not be circular or nested this deeply')
  if (typeof value?.toJSON === 'function') value = value.toJSON()
  if (typeof value === 'bigint') return String(value)
  if (value === null || value === undefined) return 'null'
  if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${Array.from(value, (item) => serialize(item, depth + 1)).join(',')}]`
  const type = nameType(value)
  if (type !== 'Object') throw new TypeError(`a fingerprint must be text, bytes or JSON, but it contains a ${type} that JSON cannot hold`)
  const names = Object.keys(value).filter((name) => value[name] !== undefined).sort()
  return `{${names.map((name) => `${JSON.stringify(name)}:${serialize(value[name], depth + 1)}`).join(',')}}`
}

/** @param {string} text JSON.parse in Node.js 26.10 can misread a name with an escape, so it gets no such names. */
function parse (text) {
  let plain = ''
  let copied = 0
  for (let at = text.includes('\\') ? text.indexOf('"') : -1, end; at >= 0; at = text.indexOf('"', end)) {
    COLON.lastIndex = end = findStringEnd(text, at)
    if (!COLON.test(text) || !/[\\%]/.test(text.slice(at, end))) continue
    plain += `${text.slice(copied, at)}"${encodeURI(text.slice(at, end))}"`
    copied = end
  }
  return JSON.parse(plain + text.slice(copied), copied === 0 ? undefined : (_, value) =>
    nameType(value) !== 'Object' ? value : Object.fromEntries(Object.entries(value).map(([name, item]) =>
      [name.includes('%') ? JSON.parse(decodeURI(name)) : name, item])))
}

/**
 * Returns the canonical form of a JSON body, or null if some parser might round or drop part of it (RFC 7493). Without that check, two
 * requests with different amounts could get the same canonical form.
 * @param {Buffer} body
 */
function canonicalize (body) {
  if (!isUtf8(body)) return null
  const text = body.toString()
  try {
    return isExact(text) ? serialize(parse(text)) : null
  } catch {
    return null // a syntax error
  }
}

/**
 * Throws if a job's arguments contain something that serialize would silently leave out. Examples are an undefined property, often
 * from a typo, and the private fields of a class.
 * @type {(given: any, path: string, depth: number) => void}
 */
function checkArguments (given, path, depth) {
  if (depth > MAX_DEPTH) throw new TypeError('the arguments must not be circular or nested this deeply')
  const value = typeof given?.toJSON === 'function' ? given.toJSON() ?? undefined : given // an invalid Date gives null
  if (value === null || ['string', 'boolean', 'bigint'].includes(typeof value) || Number.isFinite(value)) return
  const isPlain = nameType(value) === 'Object' && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value)
  if (!Array.isArray(value) && !(isPlain && Reflect.ownKeys({ ...value }).every((name) => typeof name === 'string'))) {
    throw new TypeError(`${path} is ${Object(given) === given ? `an object of the class ${given.constructor?.name}` : String(given)}, which JSON cannot hold exactly; pass null, text, finite numbers, arrays and plain objects`)
  }
  for (const [name, item] of Array.isArray(value) ? value.entries() : Object.entries(value)) checkArguments(item, `${path}.${name}`, depth + 1)
}

/** @param {unknown} args */
function serializeArguments (args) {
  checkArguments(args, 'args', 0)
  return serialize(args)
}

/**
 * Like JSON.stringify, but it throws rather than write NaN as null or a Map as an empty object.
 * @type {(result: unknown) => string}
 */
const serializeResult = (result) => JSON.stringify(result ?? null, (name, value) => {
  const isLost = typeof value === 'object' ? !['Null', 'Object', 'Array'].includes(nameType(value)) : typeof value === 'number' && !Number.isFinite(value)
  if (isLost || (!name && ['function', 'symbol'].includes(typeof value))) throw new TypeError(`the result contains a ${nameType(value)} that JSON cannot hold`)
  return value
})

module.exports = { canonicalize, parse, serialize, serializeArguments, serializeResult }
