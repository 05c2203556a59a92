#!/usr/bin/env bash
# `make lint` runs this script to check the sources that are not Go, each language with its own type checker or linter.
# SQL is left to the tests, which run plpgsql_check on every installed function, and run the examples and migrations.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The excluded folders have their own lint.sh.
files() { git ls-files --cached --others --exclude-standard "$@" | grep -vE '^(bench/apps|clients|tests/packages|examples/fastapi-shop)/'; }

echo "shell: shellcheck"
git grep --untracked -nE '^#!.*sh$' | sed -n 's/:1:.*//p' | xargs shellcheck

echo "new lines: length"
scripts/check-line-length.py

echo "Python: mypy"
for file in $(files '*.py'); do # one by one, because mypy rejects two files with the same name
    mypy --check-untyped-defs --ignore-missing-imports --cache-dir "$work/mypy" --no-error-summary "$file"
done

echo "Java: javac"
for folder in $(files '*.java' | xargs dirname | sort -u); do
    javac -Xlint:all,-serial,-path -Werror -cp '/usr/share/java/*' -d "$work/java" "$folder"/*.java
done

# types OPTIONS FILE...: type-checks JavaScript with tsc. It resolves imports from the packages of each
# package-lock.json, or from the type declarations in scripts/lint.
modules=$(scripts/npm-packages.sh scripts/lint)
types() {
    local options=$1 found="\"$modules/@types/*\"" lock packages
    shift
    for lock in $(files '*package-lock.json'); do
        packages=$(scripts/npm-packages.sh "$(dirname "$lock")" path)
        found="$found, \"$packages/@types/*\", \"$packages/*\""
    done
    cat >"$work/tsconfig.json" <<END
{ "compilerOptions": { "allowJs": true, "checkJs": true, "noEmit": true, "skipLibCheck": true, "target": "es2025",
    "strict": false, "module": "preserve", "typeRoots": ["$modules/@types"],
    "paths": { "payonce": ["$PWD/clients/node/lib/types.d.ts"], "*": [$found] }, $options },
  "files": [$(printf '"%s",' "$@" | sed 's/,$//')] }
END
    "$modules/.bin/tsc" --project "$work/tsconfig.json"
}
echo "JavaScript: tsc"
# The scripts use dataset on any Element, but TypeScript declares it only on HTML elements.
echo 'interface Element { dataset: DOMStringMap }' >"$work/page.d.ts"
mapfile -t browser < <(files 'internal/console/*.js' 'examples/checkout/*.js' | sed "s|^|$PWD/|")
mapfile -t node < <(files 'examples/*.js' ':!examples/checkout' ':!examples/browser/pay.js' | sed "s|^|$PWD/|")
types '"types": [], "lib": ["es2022", "dom"]' "$work/page.d.ts" "${browser[@]}"
types '"types": [], "lib": ["es2022", "dom"]' "$PWD/examples/browser/pay.js"
types '"types": ["node"]' "${node[@]}"
echo "declare module '*.css'" >"$work/styles.d.ts"
types '"types": ["node"], "lib": ["es2025", "dom"]' "$work/styles.d.ts" \
    "$PWD"/docs/site/*.js "$PWD"/docs/site/theme/*.js

echo "The benchmark's apps"
bench/apps/lint.sh
