#!/bin/sh
# Starts a package's test program for scripts/test.sh, and prints the package's name to file descriptor 3 to show
# progress. `go test` itself reports in package order, so it prints nothing while an early package is still running.
echo "testing ${PWD#"${0%/scripts/*}"/}" >&3
# Unset GOGC: it is meant to speed up the compiler, and would distort the tests that measure memory.
exec env -u GOGC "$@" 3>&-
