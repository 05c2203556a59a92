#!/bin/sh
# Lints and type-checks the Python package and its examples.
set -eu
cd "$(dirname "$0")/../.."
conda=$(scripts/conda-packages.sh clients/conformance path)
"$conda/bin/ruff" check --quiet --no-cache --output-format concise --config clients/ruff.toml clients examples/middleware
"$conda/bin/mypy" --strict --no-error-summary --cache-dir "$conda/mypy-cache" clients/python/payonce examples/middleware/fastapi
