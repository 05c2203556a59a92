#!/bin/sh
# Starts a package's test program for scripts/test.sh, and announces it on descriptor 3. That shows progress, since `go
# test` prints results in package order, and so prints nothing while an early package is running.
echo "testing ${PWD#"${0%/scripts/*}"/}" >&3
# Unset GOGC: it is meant to speed up the compiler, and would distort the tests that measure memory.
exec env -u GOGC "$@" 3>&-
