#!/usr/bin/env bash
# Runs one tier of the Go tests: fast, slow, pooler, race or citus. Further arguments are
# packages, to run a part of the tier. docs/contributing.md describes the tiers.
set -euo pipefail
cd "$(dirname "$0")/.."
tier=${1:-}
[ $# = 0 ] || shift

# Prefer the server that `make run` uses to one in Docker.
export PAYONCE_TEST_SOURCE=${PAYONCE_TEST_SOURCE:-local}
if [ "$PAYONCE_TEST_SOURCE" = local ]; then
    PAYONCE_DATABASE_URL=${PAYONCE_TEST_DATABASE_URL:-} scripts/install-postgres.sh
fi
PATH=$(scripts/conda-packages.sh scripts/node path)/bin:$PATH
# Tests call psql and pg_dump, which these installations keep out of the PATH.
for dir in /usr/pgsql-*/bin {/opt/homebrew,/usr/local}/opt/postgresql@*/bin; do
    if [ -d "$dir" ]; then PATH=$dir:$PATH; fi
done

# Results are never cached: they depend on PostgreSQL, which Go's cache cannot see.
# `make lint` runs vet. The fixed -parallel keeps a package within its server's connections.
# A GOGC that speeds up the compiler must not reach the tests that measure memory.
run_tests() { go test -count=1 -vet=off -exec 'env -u GOGC' -parallel 4 -timeout 30m "$@"; }

list_test_files() {
    go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' "$@" | sort
}

case $tier in
fast)
    run_tests "${@:-./...}"
    ;;
slow)
    # The tag adds files to a package. Run only their tests, not the fast ones again.
    fast=$(list_test_files -e "${@:-./...}")
    added=$(list_test_files -tags slow "${@:-./...}" | comm -23 - <(echo "$fast"))
    [ -n "$added" ] || { echo "no slow tests in $*" >&2 && exit 1; }
    files=() packages=()
    while read -r file; do files+=("$file") packages+=("${file%/*}"); done <<<"$added"
    names=$(sed -nE 's/^func ((Test|Fuzz|Example)[^(]*)\(.*/\1/p' "${files[@]}" | paste -s -d '|' -)
    export PAYONCE_TEST_PROGRAM=$PWD/bin/test/payonce
    go build -buildvcs=false -o "$PAYONCE_TEST_PROGRAM" ./cmd/payonce
    run_tests -tags slow -run "^($names)\$" "${packages[@]}"
    ;;
pooler)
    # In this mode the driver does not learn parameter types from the server.
    export PAYONCE_TEST_URL_OPTIONS=default_query_exec_mode=exec
    [ $# -gt 0 ] || set -- ./internal/{api,operator,reconciliation,outbox,console}
    run_tests "$@"
    ;;
citus)
    export PAYONCE_TEST_SOURCE=citus PAYONCE_TEST_PROGRAM=$PWD/bin/test/payonce
    go build -buildvcs=false -o "$PAYONCE_TEST_PROGRAM" ./cmd/payonce
    excluded=internal/suites/sharding/excluded.txt
    cat $excluded
    names=$(awk '/^Test/ { print $1 }' $excluded | paste -s -d '|' -)
    if [ $# = 0 ]; then
        run_tests -tags citus -run 'OnCitus$' ./migrations
        set -- ./internal/{suites/sharding,api,guard,operator,outbox,reconciliation,console}
    fi
    run_tests -tags citus -p 2 -skip "^($names)\$" "$@"
    ;;
race)
    # Concurrent code is the product's packages that synchronize goroutines.
    concurrent=$(go list -f '{{.ImportPath}} {{join .Imports " "}} ' ./cmd/... ./internal/... |
        awk '$1 !~ "/internal/(demo|pspsim|suites|testkit)" && /[ \/]sync[ \/]/ { print $1 }')
    # shellcheck disable=SC2086 # a list of import paths
    [ $# -gt 0 ] || set -- $concurrent
    run_tests -race "$@"
    ;;
*)
    echo "usage: $0 fast|slow|pooler|race|citus [PACKAGE...]" >&2
    exit 2
    ;;
esac
