#!/bin/sh
# Makes examples/middleware/nethttp and two conformance modules require the latest commit of the Go package.
# Run it after that commit is on main. `go get` ignores replace directives, so users of the example get the
# version that is pinned here.
set -eu
cd "$(dirname "$0")"
version=$(TZ=UTC git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=v0.0.0-%cd-%h -- guard internal/goroutine internal/testmode go.mod)
for module in ../../examples/middleware/nethttp ../conformance/apps/go ../conformance/released/go; do
    go mod edit -require "github.com/payonce/payonce/clients/go@$version" "$module/go.mod"
done
