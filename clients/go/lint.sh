#!/bin/sh
# Lints the Go modules of the conformance apps and examples. The Makefile lints clients/go itself.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD
version=$(sed -n 's/^GOLANGCI_LINT_VERSION := //p' Makefile)
failed=0
for module in $(git ls-files 'clients/conformance/*/go.mod' 'examples/*/go.mod'); do
    (cd "$(dirname "$module")" && "$root/scripts/golangci-lint.sh" "$version" run --allow-parallel-runners ./...) || failed=1
done
# The adapter for Echo 5 is excluded in this module's go.mod, so vet it from a module that uses it.
go vet -C clients/conformance/frameworks/go github.com/payonce/payonce/clients/go/guardecho5 || failed=1
exit $failed
