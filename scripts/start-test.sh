#!/bin/sh
# Starts a package's test program for scripts/test.sh, and announces it on descriptor 3.
# `go test` prints results in the packages' order, so it is silent for as long as an early package runs.
echo "testing ${PWD#"${0%/scripts/*}"/}" >&3
# A GOGC that speeds up the compiler must not reach the tests that measure memory.
exec env -u GOGC "$@" 3>&-
