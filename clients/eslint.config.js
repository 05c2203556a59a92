'use strict'

const globals = Object.fromEntries([...Object.getOwnPropertyNames(globalThis), '__dirname'].map((name) => [name, 'readonly']))

module.exports = [
  require('@eslint/js').configs.recommended,
  { languageOptions: { globals }, rules: { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': 'error' } },
  { files: ['**/*.js'], languageOptions: { sourceType: 'commonjs' } }
]
