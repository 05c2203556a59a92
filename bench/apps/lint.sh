#!/bin/sh
# Lints and type-checks the benchmark's apps, with the same rules as the payonce packages. ESLint is not run here, but
# by clients/node/lint.sh.
set -eu
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

venv=$(clients/python/install-needs.sh path)
"$venv/bin/ruff" check --quiet --no-cache --output-format concise --config clients/ruff.toml bench/apps
MYPYPATH=clients/python PYTHONPATH=$(bench/apps/python/install-needs.sh path) \
    "$venv/bin/mypy" --strict --no-error-summary --cache-dir "$venv/mypy-cache" bench/apps/python

java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$(cat "$(clients/java/install-needs.sh path)/checkstyle.classpath")" \
    com.puppycrawl.tools.checkstyle.Main -c clients/java/checkstyle.xml bench/apps/spring
for app in spring prisma; do
    mkdir "$work/$app"
    bench/apps/build.sh "$app" "$PWD/clients" "$work/$app" >/dev/null
done
"$(scripts/conda-packages.sh scripts/node path)/bin/node" "$work/prisma/node_modules/.bin/tsc" --noEmit --project "$work/prisma/app"

cd bench/apps/gorm
../../../scripts/golangci-lint.sh run --allow-parallel-runners ./...
