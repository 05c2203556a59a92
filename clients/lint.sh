#!/bin/sh
# Lints and type-checks the Python and Node.js packages. The conformance suite compiles the Java filter with -Werror.
set -eu
cd "$(dirname "$0")/.."
conda=$(scripts/conda-packages.sh clients/conformance path)
modules=$(scripts/npm-packages.sh clients/conformance path)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

"$conda/bin/ruff" check --quiet --no-cache --output-format concise --config clients/ruff.toml clients examples/middleware || failed=1
"$conda/bin/mypy" --strict --no-error-summary --cache-dir "$conda/mypy-cache" clients/python/payonce examples/middleware/fastapi || failed=1
NODE_PATH=$modules "$modules/.bin/eslint" --config clients/eslint.config.js clients examples/middleware || failed=1

# tsc resolves imports from a node_modules above the sources.
cp -R clients/node clients/conformance/types.mts "$work"
mv "$work/types.mts" "$work/node"
ln -s "$modules" "$work/node_modules"
cd "$work/node"
"$modules/.bin/tsc" --strict --noEmit --allowJs --checkJs --resolveJsonModule --module node16 --target es2022 --lib es2022 \
    --types node lib/*.js types.mts || failed=1
exit $failed
