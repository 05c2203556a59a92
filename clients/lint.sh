#!/bin/sh
# Runs the linter and the type checker of every package.
set -eu
failed=0
for lint in "$(dirname "$0")"/*/lint.sh; do "$lint" || failed=1; done
exit $failed
