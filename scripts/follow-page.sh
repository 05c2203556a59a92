#!/usr/bin/env bash
# Follows a tutorial as a reader does: runs its sh blocks in one shell, in the current folder.
#
#   follow-page.sh PAGE [FIRST]   starts at step FIRST; a step is a command block or a file
#
# An http, json or text block shows the expected output of the step before it, and "…" in it matches anything.
# A block after <!-- file NAME --> is saved as the file NAME.
# A command block after <!-- repeat --> is run again until its output matches, for up to two minutes.
set -euo pipefail
page=$1
steps=$(mktemp -d)
trap 'jobs -p | xargs kill 2>/dev/null || true; wait; rm -rf "$steps"' EXIT

awk -v folder="$steps" '
    /^```$/ { out = ""; next }
    out { print >out; next }
    /^<!-- file / { name = $3 }
    /^<!-- repeat / { printf "" >(folder "/" (n + 1) ".repeat") }
    /^```/ && name { n++; out = folder "/" n ".file"; print "cp \"" out "\" " name >(folder "/" n ".command"); name = ""; next }
    /^```sh$/ { n++; out = folder "/" n ".command" }
    /^```(http|json|text)$/ { out = folder "/" n ".shown" }' "$page"

fail() {
    echo "$page, step $step: $1" >&2
    tail -n 30 "$steps/$step".* ./*.log >&2 || true
    exit 1
}

prints_as_shown() {
    [ -e "$steps/$step.shown" ] || return 0
    local pattern
    pattern=$(sed 's/[][\\*?()|]/\\&/g' "$steps/$step.shown")
    pattern=${pattern//$'\n…\n'/$'\n*'}
    # shellcheck disable=SC2053 # a pattern
    [[ $(tr -d '\r' <"$steps/$step.printed") == ${pattern//…/*} ]]
}

step=${2:-1}
[ -e "$steps/$step.command" ] || fail "there is no such step"
trap 'fail "a command failed"' ERR
# shellcheck disable=SC1090 # the page's commands
while [ -e "$steps/$step.command" ]; do
    if [ -e "$steps/$step.repeat" ]; then
        deadline=$((SECONDS + 120))
        until . "$steps/$step.command" >"$steps/$step.printed" && prints_as_shown; do
            [ $SECONDS -lt $deadline ] || fail "the output never became what the page shows"
            sleep 0.2
        done
    else
        . "$steps/$step.command" >"$steps/$step.printed"
        prints_as_shown || fail "the output is not what the page shows"
    fi
    step=$((step + 1))
done
echo "$page: followed to its end"
