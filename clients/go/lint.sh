#!/bin/sh
# Lints the Go modules of the conformance apps and examples. The Makefile lints clients/go itself.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD
failed=0
for module in $(git ls-files 'tests/packages/*/go.mod' 'examples/*/go.mod'); do
    (cd "$(dirname "$module")" && "$root/scripts/golangci-lint.sh" run --allow-parallel-runners ./...) || failed=1
done
exit $failed
