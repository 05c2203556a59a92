#!/usr/bin/env bash
# Follows both tutorials. The API tutorial uses the binary from `make dist`, and must work without Go.
# This script writes to the repository's parent folder, so quickstart-check.sh runs it in a temporary clone named
# payonce.
set -euo pipefail
cd "$(dirname "$0")/.."
clone=$PWD
work=$(dirname "$clone")
trap 'jobs -p | xargs kill 2>/dev/null || true; wait' EXIT
fail() { echo "tutorials: $*" >&2 && exit 1; }

# shellcheck source=scripts/offline-libraries.sh
. scripts/offline-libraries.sh

version=$(cat internal/version/VERSION)
make dist DIST="$(go env GOOS)/$(go env GOARCH) python node java"
(cd dist && shasum -a 256 --check SHA256SUMS)
for file in "payonce-$version-py3-none-any.whl" "payonce-$version.tgz" payonce-{guard,spring-boot-starter}-"$version".jar; do
    grep -qF "  $file" dist/SHA256SUMS || fail "make dist built no $file"
done

# Follow the installation page, with dist/ as the release. For `go install`, this clone stands in for the published
# module, which must have no replace directive.
if grep -q '^replace' go.mod; then fail "go install would refuse go.mod"; fi
mkdir dist/installed "$work/empty"
sed "s|^release=.*|release=file://$clone/dist|; s|=linux_amd64|=$(go env GOOS)_$(go env GOARCH)|; s|@latest||" \
    docs/install.md >dist/installed/page.md
(cd dist/installed && GOMODCACHE=$(go env GOMODCACHE) GOPATH=$PWD/go CGO_ENABLED=0 GOFLAGS=-trimpath \
    "$clone/scripts/follow-page.sh" page.md)
[ -x dist/installed/go/bin/pspsim ] || fail "go install installed no simulator"
mv dist/installed/payonce_*/ "$work/unpacked"
printf '#!/bin/sh\necho "Go must not be needed here" >&2\nexit 127\n' >"$work/unpacked/go"
chmod +x "$work/unpacked/go"
[[ $("$work/unpacked/payonce" --version) == "payonce v$version "* ]] || fail "the binary is not version $version"
# Skip the page's first step, which builds the program, because the archive already has it.
(cd "$work/empty" && env -i USER=reader PATH="$work/unpacked:$PATH" PYTHONPATH="$libraries" PIP_NO_INDEX=1 \
    "$clone/scripts/follow-page.sh" "$clone/docs/tutorial-api.md" 2)

# The guard tutorial needs an empty database. Run `payonce dev` in the same folder again, to use its private PostgreSQL
# server.
(cd "$work/empty" && exec "$work/unpacked/payonce" dev --listen 127.0.0.1:0 --sim-listen 127.0.0.1:0) >"$work/database.log" 2>&1 &
until grep -qs 'is ready' "$work/database.log"; do
    kill -0 $! || fail "no database: $(cat "$work/database.log")"
    sleep 0.2
done
url=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["database_url"])' <"$work/empty/.payonce/keys/simulator.json")
psql -q "$url" -c "CREATE DATABASE shop"
DATABASE_URL=$(python3 -c 'import sys, urllib.parse as p
print(p.urlsplit(sys.argv[1])._replace(path="/shop").geturl())' "$url")
export DATABASE_URL
scripts/follow-page.sh docs/tutorial-guard.md
