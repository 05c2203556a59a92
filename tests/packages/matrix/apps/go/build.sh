#!/bin/sh
# Usage: build.sh PACKAGES OUT (see ../README.md).
set -eu
out=$(cd "$2" && pwd)
cd "$(dirname "$0")"
cp go.mod go.sum "$out"
go mod edit -replace "github.com/payonce/payonce/clients/go=$1/go" "$out/go.mod"
go build -modfile "$out/go.mod" -mod=mod -buildvcs=false -ldflags='-s -w' -o "$out/run"
