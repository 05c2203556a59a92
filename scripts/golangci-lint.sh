#!/bin/sh
# Runs golangci-lint on the current folder. It is built here, because it reads no newer Go than the one that built it.
set -eu
version=v2.16.0
# Analyzing the dependencies takes minutes, so all checkouts share one cache. Cached findings
# keep their absolute paths, which is why the linter reads a copy that is always in the same place.
cache=${PAYONCE_CACHE_DIR:-$HOME/.cache/payonce}/lint
mkdir -p "$cache"
exec 9>"$cache/lock"
if command -v flock >/dev/null; then flock 9; fi
tools=$cache/$version-$(go env GOVERSION)
[ -x "$tools/golangci-lint" ] || GOTOOLCHAIN=$(go env GOVERSION) GOBIN=$tools \
    go install -ldflags='-s -w' "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
module=$(git rev-parse --show-prefix)
cd "$(git rev-parse --show-toplevel)"
rm -rf "$cache/source"
mkdir "$cache/source"
{ git ls-files --cached --others --exclude-standard && git ls-files --deleted; } | sort | uniq -u | tar -cf - -T - | tar -xf - -C "$cache/source"
cd "$cache/source/$module"
GOLANGCI_LINT_CACHE=$cache/results exec "$tools/golangci-lint" "$@"
