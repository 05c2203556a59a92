'use strict'
// An optimization for V8. Express replaces the prototype of each request and response, which gives each its own hidden
// class. V8 then misses its caches on every read, and copies the class for every added property.

/**
 * Deletes and restores a property, which makes V8 keep the object's properties in a hash table (dictionary mode).
 * @type {(object: object, name: string) => void}
 */
function useDictionaryMode (object, name) {
  const descriptor = Reflect.getOwnPropertyDescriptor(object, name)
  if (!descriptor || !Reflect.isExtensible(object)) return
  Reflect.deleteProperty(object, name)
  Reflect.defineProperty(object, name, descriptor)
}

module.exports = { useDictionaryMode }
