#!/usr/bin/env bash
# Runs the README's quick start as a newcomer does, in a clean clone: `make run`,
# then every command in its order, then the tutorials, and the README's requests again with
# the release archive. The Chinese pages have the same code blocks, which a test in docs/ checks.
# The browser steps are in examples/checkout/readme_test.go and internal/console/journey_test.go.
set -euo pipefail
cd "$(dirname "$0")/.."

root=$PWD
work=$(mktemp -d)
chmod 755 "$work" # the account that runs PostgreSQL must be able to enter the folder
run_pid=
stop() {
    if [ -n "$run_pid" ]; then
        kill -TERM -- "-$run_pid" 2>/dev/null || true
        wait "$run_pid" 2>/dev/null || true
        # Wait for the whole process group, because make exits before the servers that it started have released their
        # ports.
        for _ in $(seq 600); do
            pgrep -g "$run_pid" -r D,R,S >/dev/null || break
            sleep 0.1
        done
    fi
    run_pid=
}
trap 'stop; rm -rf "$work"' EXIT

fail() {
    echo "quickstart: $*" >&2
    echo "--- the end of the server's output:" >&2
    tail -n 30 "$work/run.log" >&2 || true
    exit 1
}

git clone --quiet "$root" "$work/payonce"
cd "$work/payonce"

mkdir "$work/old"
printf '#!/bin/sh\necho go version go1.19.8 linux/amd64\n' >"$work/old/go"
chmod +x "$work/old/go"
if PATH=$work/old:$PATH make run >"$work/run.log" 2>&1; then fail "make run begins with Go 1.19"; fi
grep -q '^payonce needs Go 1.21 or newer' "$work/run.log" || fail "make run does not say what is wrong with Go 1.19"

start() {
    set -m
    "$@" >"$work/run.log" 2>&1 &
    run_pid=$!
    set +m
    for _ in $(seq 1800); do
        if curl -fsS -o /dev/null http://127.0.0.1:8080/readyz 2>/dev/null; then return; fi
        kill -0 "$run_pid" 2>/dev/null || fail "$* ended"
        sleep 0.5
    done
    fail "$* did not become ready"
}
start make run

# Check that the shop runs at the address in the README, and ships a payment that it hears of by webhook alone.
shop=http://127.0.0.1:8000
grep -q "<$shop>" README.md || fail "the README does not name the shop"
for _ in $(seq 100); do
    if curl -fsS -o /dev/null -c "$work/cookies" "$shop" 2>/dev/null; then break; fi
    sleep 0.1
done
curl -fsS -b "$work/cookies" -H 'Idempotency-Key: one' -d way=wechat "$shop/pay" >"$work/payment"
grep -q '"state":"scan"' "$work/payment" || fail "the shop shows no code"
curl -fsS -o /dev/null -d do=pay "$(sed -E 's/.*"link":"([^"]*)".*/\1/' "$work/payment")"
await() {
    for _ in $(seq 300); do
        if "${@:2}" | grep "$1" >/dev/null; then return; fi
        sleep 0.1
    done
    fail "${*:2} never printed $1: $("${@:2}")"
}
await '>4 left<' curl -fsS "$shop"
await '"state":"shipped"' curl -fsS -b "$work/cookies" "$shop/order"

# The README's shell blocks become 1.command, 2.command and so on. The first is what was done above,
# and `make test` is a step of CI.
awk -v folder="$work" '
    /^```/ { inside = $0 == "```sh"; n += inside; next }
    inside { print >(folder "/" n ".command") }' README.md
grep -q '^make run ' "$work/1.command" || fail "the README does not begin with make run"
tr -d '\r' <"$work/run.log" | grep -A 3 '^curl -si' | diff "$work/2.command" - || fail "make run printed another curl line than the README"

run() { { bash "$work/$1.command" 2>/dev/null | tr -d '\r' && echo; } >"$work/$1.printed"; }

charges_of() {
    curl -fsS http://127.0.0.1:9090/ledger | tr '{' '\n' | grep '"kind":"charge"' | grep -c "\"$1\"" || true
}

check_requests() {
    run 2
    grep -q '^HTTP/1.1 201 Created' "$work/2.printed" || fail "the first charge: $(cat "$work/2.printed")"
    cp "$work/2.printed" "$work/first"
    run 2
    grep -q '^Idempotency-Replayed: true' "$work/2.printed" || fail "the second answer was no replay"
    cmp <(tail -n 1 "$work/first") <(tail -n 1 "$work/2.printed") || fail "the two bodies differ"

    run 3
    grep -q '"status":"succeeded"' "$work/3.printed" || fail "the lost response: $(cat "$work/3.printed")"

    for _ in $(seq 100); do # wait until the first buyer has paid too
        if [ "$(charges_of order-1)" != 0 ]; then break; fi
        sleep 0.1
    done
    sleep 1 # leave time for a duplicate charge to appear
    for order in order-1 order-2; do
        charges=$(charges_of "$order")
        [ "$charges" = 1 ] || fail "$charges charges of $order in the ledger: $(curl -fsS http://127.0.0.1:9090/ledger)"
    done
}

check_requests

# The second terminal runs every later command, and must print what the README shows. The demo's table has its own test.
sed '/^<!-- demo -->/,$d' README.md >"$work/examples.md"
bash -ec ". scripts/offline-libraries.sh
    $(grep '^export DATABASE_URL=' "$work/run.log")
    scripts/follow-page.sh '$work/examples.md' 2" || fail "the README's examples"
await 'Order "order-1" is paid' cat "$work/run.log" # the shop got the webhook
bash -ec "$(sed -n '/^make build/p' docs/README.md); payonce version" >/dev/null || fail "the manual's build command"
make demo >"$work/demo.log" 2>&1 || fail "make demo: $(tail -n 30 "$work/demo.log")"
stop

# The README's third command, shortened. The environment must not choose its database.
grep -q '^make overhead ' "$work/1.command" || fail "the README does not print make overhead"
changes=$(git status --porcelain)
PAYONCE_DATABASE_URL=unused make overhead OVERHEAD='--scale 0.001' >"$work/overhead" 2>"$work/run.log" ||
    fail "make overhead"
grep -qE '^whole charge( +[0-9.-]+){4}  [a-z]' "$work/overhead" || fail "make overhead: $(cat "$work/overhead")"
[ "$(git status --porcelain)" = "$changes" ] || fail "make overhead changed the checkout"
scripts/tutorials-check.sh

# tutorials-check.sh has unpacked the release archive, next to a `go` command that always fails.
mkdir "$work/elsewhere"
cd "$work/elsewhere"
start env -i USER=reader PATH="$work/unpacked:$PATH" payonce dev
check_requests
await '"order_confirmation:order-1"' curl -fsS http://127.0.0.1:9090/messages
echo "quickstart: the README and both tutorials work as they are written"
