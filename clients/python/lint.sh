#!/bin/sh
# Lints and type-checks the Python package and its examples.
set -eu
cd "$(dirname "$0")/../.."
venv=$(clients/python/install-needs.sh path)
"$venv/bin/ruff" check --quiet --no-cache --output-format concise --config clients/ruff.toml clients tests/packages examples/fastapi-shop
"$venv/bin/mypy" --strict --no-error-summary --cache-dir "$venv/mypy-cache" clients/python/payonce examples/fastapi-shop
