#!/bin/sh
# Runs golangci-lint at the given version, building it first when it is missing.
set -eu
version=$1
shift
bin=$(go env GOPATH)/bin/golangci-lint
if ! "$bin" version 2>/dev/null | grep -qF "${version#v}"; then
    go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
fi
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
