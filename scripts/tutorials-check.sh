#!/usr/bin/env bash
# Follows both tutorials, that of the API with the binary of `make dist` and without Go, and runs the README's Python example.
# It writes beside the repository, so quickstart-check.sh runs it in a temporary clone named payonce.
set -euo pipefail
cd "$(dirname "$0")/.."
clone=$PWD
work=$(dirname "$clone")
trap 'jobs -p | xargs kill 2>/dev/null || true; wait' EXIT
fail() { echo "tutorials: $*" >&2 && exit 1; }

# pip and Maven use the libraries that `make tools` has installed, so the check needs no network.
PATH=$(scripts/conda-packages.sh clients/conformance path)/bin:$PATH
libraries=$(echo "$(clients/python/install-needs.sh path)"/lib/python3.??/site-packages)
export PYTHONPATH=$libraries PIP_NO_INDEX=1 PIP_NO_BUILD_ISOLATION=0 # pip reads the 0 as "no isolation"
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dmaven.repo.local=$(clients/java/install-needs.sh path)/repository"
export MAVEN_OPTS

version=$(cat internal/version/VERSION)
make dist DIST="$(go env GOOS)/$(go env GOARCH) python node java"
(cd dist && shasum -a 256 --check SHA256SUMS)
for file in "payonce-$version-py3-none-any.whl" "payonce-$version.tgz" payonce-{guard,spring-boot-starter}-"$version".jar; do
    grep -qF "  $file" dist/SHA256SUMS || fail "make dist built no $file"
done

mkdir "$work/unpacked" "$work/empty"
tar -xzf dist/payonce_*.tar.gz -C "$work/unpacked" --strip-components 1
printf '#!/bin/sh\necho "Go must not be needed here" >&2\nexit 127\n' >"$work/unpacked/go"
chmod +x "$work/unpacked/go"
[[ $("$work/unpacked/payonce" --version) == "payonce v$version "* ]] || fail "the binary is not version $version"
# The page's first step builds the program, which the archive replaces.
(cd "$work/empty" && env -i USER=reader PATH="$work/unpacked:$PATH" "$clone/scripts/follow-page.sh" "$clone/docs/tutorial-api.md" 2)

# The other tutorial needs an empty database, which the private server of that folder provides.
(cd "$work/empty" && exec "$work/unpacked/payonce" dev --listen 127.0.0.1:0 --sim-listen 127.0.0.1:0) >"$work/database.log" 2>&1 &
until grep -qs 'is ready' "$work/database.log"; do
    kill -0 $! || fail "no database: $(cat "$work/database.log")"
    sleep 0.2
done
url=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["database_url"])' <"$work/empty/.payonce/keys/simulator.json")
create_database() {
    psql -q "$url" -c "CREATE DATABASE $1"
    DATABASE_URL=$(python3 -c 'import sys, urllib.parse as p; print(p.urlsplit(sys.argv[1])._replace(path=sys.argv[2]).geturl())' "$url" "/$1")
    export DATABASE_URL
}
create_database shop
scripts/follow-page.sh docs/tutorial-guard.md

# The README's example installs the package from a git URL, which leads to this clone.
create_database readme
mkdir "$work/readme"
cd "$work/readme"
python3 -m venv venv
PATH=$PWD/venv/bin:$PATH
GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$clone.insteadOf" GIT_CONFIG_VALUE_0=https://github.com/payonce/payonce \
    bash -ec "$(sed -n '/^pip install/,/^```/p' "$clone/README.md" | sed '$d')"
# shellcheck disable=SC2016 # the backticks are Markdown fences
sed -n '/^```python/,/^```$/p' "$clone/README.md" | sed '1d;$d' >main.py
python -m uvicorn main:app >uvicorn.log 2>&1 &
charge() { curl -fsS --retry 60 --retry-delay 1 --retry-connrefused -X POST http://127.0.0.1:8000/charges -H "X-User: $1" -H 'Idempotency-Key: 1'; }
first=$(charge alice) || fail "the README's example does not respond: $(cat uvicorn.log)"
again=$(charge alice)
other=$(charge bob)
[[ $again == "$first" && $other != "$first" ]] || fail "the README's example responded $first, $again and $other"
