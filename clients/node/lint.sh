#!/bin/sh
# Lints all JavaScript and TypeScript, and type-checks the Node.js package and its NestJS app.
set -eu
cd "$(dirname "$0")/../.."
modules=$(scripts/npm-packages.sh tests/packages/conformance path)
PATH=$(scripts/conda-packages.sh scripts/node path)/bin:$modules/.bin:$PATH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
NODE_PATH=$modules eslint --config clients/eslint.config.js --max-warnings 0 .

# build.sh also creates the link $work/node_modules, which the tsc commands below need to resolve imports.
tests/packages/conformance/frameworks/nestjs/build.sh "$work" --noEmit
cp -R clients/node "$work"
cp tests/packages/conformance/types.mts "$work/node"
cd "$work/node"
# Drizzle's declarations import drivers that are not installed, so libraries are not checked there.
tsc --strict --noEmit --module nodenext --target es2025 --types node --skipLibCheck types.mts
tsc --strict --noEmit --module nodenext --target es2025 --types node --allowJs --checkJs --lib es2025 lib/*.js
