#!/usr/bin/env bash
# Runs one tier of the Go tests. Further arguments are packages, to run a part of the tier.
# `test.sh step NAME` runs the tests of one step of .ci/run. docs/contributing.md describes the tiers and the steps.
set -euo pipefail
cd "$(dirname "$0")/.."
tier=${1:-}
[ $# = 0 ] || shift

# The packages of `make test`: the guard's SQL, the payment API, the adapters and the migrations.
mission=(./internal/{guard,api,payments/...,providers/...} ./tests/payments/paymentapi ./migrations ./sql)
# The packages of `make test-race`, besides the payment API's suite. Those of the second list run as behind PgBouncer.
raced=(./internal/{database/postgres,payments/...,proxy})
raced_for_pooler=(./internal/{api,outbox})

if [ "$tier" = folders ]; then # for tests/ci
    case $1 in
    test) set -- "${mission[@]}" ;;
    race) set -- "${raced[@]}" "${raced_for_pooler[@]}" ./tests/payments/paymentapi ;;
    esac
    go list -find "$@" | sed "s|^$(go list -m)/||"
    exit
fi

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

# Without the clone's path in the compiled code, all clones share Go's build cache.
GOFLAGS="$(go env GOFLAGS) -trimpath"
export GOFLAGS

# The first package that needs PostgreSQL saves a migrated server here, and the other packages copy it.
PAYONCE_TEST_SNAPSHOT_DIR=$(mktemp -d)
export PAYONCE_TEST_SNAPSHOT_DIR
trap 'rm -rf "$PAYONCE_TEST_SNAPSHOT_DIR" "$PAYONCE_TEST_SNAPSHOT_DIR.plan"' EXIT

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

# list_packages_except PATTERN... lists the module's other packages, including those that have only slow tests.
list_packages_except() { go list -tags slow ./... | sort | comm -23 - <(go list -tags slow "$@" | sort); }

# With -o, Go keeps the test programs and links only those whose sources have changed. It names each program after its
# folder, so cmd/pspsim cannot be kept beside internal/pspsim.
run_kept() { run_tests -o bin/test/fast/ -ldflags='-s -w' "$@"; }

# These tests of the simulation run for each change, with the histories of the seeds 1 to 100.
change_simulations='TestRegressionSeeds|TestBroken'

# simulate FIRST_SEED HISTORIES FLAG... runs the random histories beside the other tests, because a simulation uses one
# processor. It compiles first, or both runs would compile the same packages.
simulate() {
    go list -tags simulation -test -export ./tests/payments/simulation >/dev/null
    run_tests -tags simulation ./tests/payments/simulation -run '^TestHistories$' -seed "$1" -histories "$2" &
    run_tests -tags simulation ./tests/payments/simulation "${@:3}" || failed=1
    wait $! || failed=1
}

# A tier with several runs finishes them all, and then fails if one did.
failed=0
case $tier in
fast)
    if [ $# = 0 ]; then run_kept "${mission[@]}"; else run_tests "$@"; fi
    ;;
unit)
    run_tests ./cmd/pspsim || failed=1
    # shellcheck disable=SC2046 # a list of import paths
    run_kept $(go list ./... | grep -Fxf <(list_packages_except ./cmd/pspsim "${mission[@]}"))
    ;;
slow)
    # shellcheck disable=SC2046 # a list of import paths
    [ $# -gt 0 ] || set -- $(list_packages_except ./tests/packages/conformance)
    list_added_files '' slow "$@" | run_files -tags slow -short
    ;;
step)
    export PAYONCE_TEST_PLAN=$PAYONCE_TEST_SNAPSHOT_DIR.plan
    go run ./tests/ci plan "$1" >"$PAYONCE_TEST_PLAN"
    case $1 in
    # .ci/inputs.sh lets these steps ignore changes to the program, so a test that starts it must fail.
    guard | go | java | node | python) export PAYONCE_TEST_PROGRAM=/the-step-$1-must-not-run-payonce ;;
    *) build_program ;;
    esac
    # A package's fast and slow tests share one test program, which saves compiling and linking a second one.
    # shellcheck disable=SC2046 # a list of folders
    run_tests -tags slow -short "${@:2}" $(sed 's|^|./|; s| .*||' "$PAYONCE_TEST_PLAN")
    ;;
nightly)
    # The slow tests run again, because any of them may have left cases to this run.
    list_added_files '' slow,nightly "${@:-./...}" | PAYONCE_TEST_TIER=nightly run_files -tags slow,nightly -timeout 120m
    ;;
race)
    if [ $# = 0 ]; then
        run_for_pooler -race -run 'Parallel|AtOnce|While|TheRace' ./tests/payments/paymentapi || failed=1
        run_for_pooler -race "${raced_for_pooler[@]}" || failed=1
        set -- "${raced[@]}"
    fi
    run_tests -race "$@"
    ;;
pooler)
    [ $# -gt 0 ] || set -- ./internal/{operator,reconciliation,console}
    run_for_pooler "$@"
    ;;
other-race)
    run_for_pooler -race ./tests/payments/paymentapi || failed=1
    # Run the race detector on the remaining product packages that use package sync.
    concurrent=$(go list -f '{{.ImportPath}} {{join .Imports " "}} ' ./cmd/... ./internal/... |
        awk '$1 !~ "/internal/(demo|pspsim|rig|testkit|api$|outbox|database/postgres|payments|proxy)" && /[ \/]sync[ \/]/ { print $1 }')
    # shellcheck disable=SC2086 # a list of import paths
    run_tests -race $concurrent
    ;;
matrix)
    # The fault matrix runs beside no other tests, because its leases are short. Within its folder, `go test` prints its table.
    build_program
    go -C tests/packages/matrix test -count=1 -vet=off -timeout 90m -tags matrix "$@"
    ;;
simulation)
    simulate 1 100 -run "^($change_simulations)"
    ;;
long-simulation)
    # Each day has its own 300 seeds, so that every night searches new histories.
    first=$(date -u +%Y%m%d)000
    echo "simulating the seeds $first to $((first + 299))"
    simulate "$first" 300 -skip "^(TestHistories\$|$change_simulations)"
    ;;
citus)
    build_program
    excluded=tests/payments/sharding/excluded.txt
    cat $excluded
    names=$(awk '/^Test/ { print $1 }' $excluded | paste -s -d '|' -)
    if [ $# = 0 ]; then
        PAYONCE_TEST_SOURCE=citus run_tests -tags slow,citus -run 'OnCitus$' \
            ./migrations ./tests/upgrade ./tests/packages/conformance || failed=1
        PAYONCE_TEST_SOURCE=citus scripts/test.sh matrix || failed=1
        set -- ./tests/payments/{sharding,paymentapi} ./internal/{api,guard,operator,outbox,reconciliation,console}
    fi
    PAYONCE_TEST_SOURCE=citus run_tests -tags citus -p 2 -skip "^($names)\$" "$@"
    ;;
*)
    echo "usage: $0 fast|unit|slow|nightly|race|other-race|pooler|matrix|simulation|long-simulation|citus" \
        "[PACKAGE...], or $0 step NAME" >&2
    exit 2
    ;;
esac
exit $failed
