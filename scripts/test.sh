#!/usr/bin/env bash
# Runs one tier of the Go tests. Further arguments are packages, to run a part of the tier.
# docs/contributing.md describes the tiers.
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

# The first package that needs PostgreSQL saves a migrated server here, and the other packages copy it.
PAYONCE_TEST_SNAPSHOT_DIR=$(mktemp -d)
export PAYONCE_TEST_SNAPSHOT_DIR
trap 'rm -rf "$PAYONCE_TEST_SNAPSHOT_DIR"' EXIT

# Results are never cached: they depend on PostgreSQL, which Go's cache cannot see.
# `make lint` runs vet. The fixed -parallel keeps a package within its server's connections.
# Tests often wait, so one more package runs than there are processors.
run_tests() {
    go test -count=1 -vet=off -exec "'$PWD/scripts/start-test.sh'" -p $(($(getconf _NPROCESSORS_ONLN) + 1)) -parallel 4 -timeout 60m "$@" 3>&2
}

# In this mode, which PgBouncer needs, the driver does not learn parameter types from the server.
run_for_pooler() { PAYONCE_TEST_URL_OPTIONS=default_query_exec_mode=exec run_tests "$@"; }

build_program() {
    export PAYONCE_TEST_PROGRAM=$PWD/bin/test/payonce
    go build -buildvcs=false -ldflags=-w -o "$PAYONCE_TEST_PROGRAM" ./cmd/payonce
}

list_test_files() {
    go list -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}' "$@" | sort
}

# list_added_files TAGS MORE_TAGS PACKAGE... lists the test files that need MORE_TAGS.
list_added_files() { list_test_files -tags "$2" "${@:3}" | comm -23 - <(list_test_files -e -tags "$1" "${@:3}"); }

# Runs only the tests of the files on standard input, not the others in their packages.
run_files() {
    local file names files=() packages=()
    while read -r file; do files+=("$file") packages+=("${file%/*}"); done
    [ ${#files[@]} -gt 0 ] || { echo "these packages have no $tier tests" >&2 && exit 1; }
    names=$(sed -nE 's/^func ((Test|Fuzz|Example)[^(]*)\(.*/\1/p' "${files[@]}" | paste -s -d '|' -)
    build_program
    run_tests "$@" -run "^($names)\$" "${packages[@]}"
}

# Like run_files, but runs the conformance tests first and alone. Their apps fill the processors by themselves, and beside
# other packages their claims time out.
run_slow_files() {
    local files conformance others status=0
    files=$(cat)
    if conformance=$(grep /clients/conformance/ <<<"$files") && others=$(grep -v /clients/conformance/ <<<"$files"); then
        run_files "$@" <<<"$conformance" || status=1
        files=$others
    fi
    run_files "$@" < <(grep . <<<"$files")
    return $status
}

# These tests of the simulation run for each change, with the histories of the seeds 1 to 100.
change_simulations='TestRegressionSeeds|TestBroken'

# simulate FIRST_SEED HISTORIES FLAG... runs the random histories beside the other tests, because a simulation uses one
# processor. It compiles first, or both runs would compile the same packages.
simulate() {
    go list -tags simulation -test -export ./internal/suites/simulation >/dev/null
    run_tests -tags simulation ./internal/suites/simulation -run '^TestHistories$' -seed "$1" -histories "$2" &
    run_tests -tags simulation ./internal/suites/simulation "${@:3}" || failed=1
    wait $! || failed=1
}

# A tier with several runs finishes them all, and then fails if one did.
failed=0
case $tier in
fast)
    if [ $# = 0 ]; then
        # With -o, Go keeps the test programs and links only those whose sources have changed. It names each program
        # after its folder, so cmd/pspsim cannot be kept beside internal/pspsim.
        run_tests ./cmd/pspsim || failed=1
        # shellcheck disable=SC2046 # a list of import paths
        set -- -o bin/test/fast/ -ldflags='-s -w' $(go list ./... | grep -v /cmd/pspsim$)
    fi
    run_tests "$@"
    ;;
slow)
    list_added_files '' slow "${@:-./...}" | run_slow_files -tags slow -short
    ;;
nightly)
    # Run the nightly-only tests, and the slow tests of each file that skips some cases under -short.
    slow=$(list_added_files '' slow "${@:-./...}")
    {
        list_added_files slow slow,nightly "${@:-./...}"
        while read -r file; do
            if grep -qsE 'testing\.Short|tier\.Includes' "$file"; then echo "$file"; fi
        done <<<"$slow"
    } | sort | PAYONCE_TEST_TIER=nightly run_slow_files -tags slow,nightly -timeout 120m
    ;;
race)
    if [ $# = 0 ]; then
        run_for_pooler -race ./internal/{suites/paymentapi,api,outbox} || failed=1
        set -- ./internal/{database/postgres,payments/...,proxy}
    fi
    run_tests -race "$@"
    ;;
pooler)
    [ $# -gt 0 ] || set -- ./internal/{operator,reconciliation,console}
    run_for_pooler "$@"
    ;;
other-race)
    # Run the race detector on the remaining product packages that use package sync.
    concurrent=$(go list -f '{{.ImportPath}} {{join .Imports " "}} ' ./cmd/... ./internal/... |
        awk '$1 !~ "/internal/(demo|pspsim|suites|testkit|api$|outbox|database/postgres|payments|proxy)" && /[ \/]sync[ \/]/ { print $1 }')
    # shellcheck disable=SC2086 # a list of import paths
    run_tests -race $concurrent
    ;;
matrix)
    # The fault matrix runs beside no other tests, because its leases are short. Within its folder, `go test` prints its table.
    build_program
    go -C clients/matrix test -count=1 -vet=off -timeout 90m -tags matrix -run '^TestMatrix' "$@"
    ;;
simulation)
    simulate 1 100 -run "^($change_simulations)"
    ;;
long-simulation)
    simulate 101 300 -skip "^(TestHistories\$|$change_simulations)"
    ;;
citus)
    build_program
    excluded=internal/suites/sharding/excluded.txt
    cat $excluded
    names=$(awk '/^Test/ { print $1 }' $excluded | paste -s -d '|' -)
    if [ $# = 0 ]; then
        PAYONCE_TEST_SOURCE=citus run_tests -tags slow,citus -run 'OnCitus$' ./migrations ./clients/conformance || failed=1
        PAYONCE_TEST_SOURCE=citus scripts/test.sh matrix || failed=1
        set -- ./internal/{suites/sharding,suites/paymentapi,api,guard,operator,outbox,reconciliation,console}
    fi
    PAYONCE_TEST_SOURCE=citus run_tests -tags citus -p 2 -skip "^($names)\$" "$@"
    ;;
*)
    echo "usage: $0 fast|slow|nightly|race|other-race|pooler|matrix|simulation|long-simulation|citus [PACKAGE...]" >&2
    exit 2
    ;;
esac
exit $failed
