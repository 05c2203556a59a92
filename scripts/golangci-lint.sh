#!/bin/sh
# Runs the golangci-lint of scripts/lint/conda-packages.txt on the current folder.
set -eu
scripts=$(dirname "$0")
bin=$("$scripts/conda-packages.sh" "$scripts/lint")/bin/golangci-lint
# Analyzing the dependencies takes minutes, so all checkouts share one cache. Cached findings
# keep their absolute paths, which is why the linter reads a copy that is always in the same place.
cache=${PAYONCE_CACHE_DIR:-$HOME/.cache/payonce}/lint
mkdir -p "$cache"
exec 9>"$cache/lock"
if command -v flock >/dev/null; then flock 9; fi
module=$(git rev-parse --show-prefix)
cd "$(git rev-parse --show-toplevel)"
rm -rf "$cache/source"
mkdir "$cache/source"
{ git ls-files --cached --others --exclude-standard && git ls-files --deleted; } | sort | uniq -u | tar -cf - -T - | tar -xf - -C "$cache/source"
cd "$cache/source/$module"
GOLANGCI_LINT_CACHE=$cache/results exec "$bin" "$@"
