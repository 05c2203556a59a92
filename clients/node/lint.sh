#!/bin/sh
# Lints and type-checks the Node.js package and its examples.
set -eu
cd "$(dirname "$0")/../.."
modules=$(scripts/npm-packages.sh clients/conformance path)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
NODE_PATH=$modules "$modules/.bin/eslint" --config clients/eslint.config.js clients examples/middleware

# tsc resolves imports from a node_modules above the sources.
cp -R clients/node clients/conformance/types.mts "$work"
mv "$work/types.mts" "$work/node"
ln -s "$modules" "$work/node_modules"
cd "$work/node"
"$modules/.bin/tsc" --strict --noEmit --allowJs --checkJs --resolveJsonModule --module node16 --target es2022 --lib es2022 \
    --types node lib/*.js types.mts
