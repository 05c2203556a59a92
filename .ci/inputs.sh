#!/usr/bin/env bash
# Decides what a step of .ci/run depends on: every file except those listed here, and the installed tools.
# The tests in tests/ci check each list against the step's Go dependencies, and against the paths that its tests name.

prose=(':(glob)*.md' docs .ci/budgets.txt)
packages=(clients/{go,java,node,python})
payment_api=(internal/{api,casetext,doctor,merchants,operator,outbox,payments,reconciliation,server})
payment_api+=(cmd internal/{cli,demo,verify}) # with its commands
adapters=(internal/{providers,pspsim,statements})
console=internal/console
dependency_lists='(go\.mod|pom\.xml|package(-lock)?\.json|requirements[^/]*\.txt|-packages\.txt|install-needs\.sh)$'

# Prints the parts of a step that can be skipped on their own.
list_parts() { if [ "$1" = matrix ]; then echo {go,java,node,python,proxy}-matrix; else echo "$1"; fi; }

# Prints the paths that cannot affect a step or a part. It fails for a step that must always run.
list_ignored() {
    local subject=${1%-matrix} others=("${prose[@]}" bench)
    case $subject in
    manual | quickstart) return ;;
    lint) others=(':(glob)*.md' ':(glob)docs/**/*.'{md,png}) ;; # docs also has Go tests and the site's scripts.
    # The tests of these two steps read many pages. Those of the next ones read only the pages that are excluded here.
    examples) others=("$console") ;;
    server) others=("${packages[@]}" bench examples) ;;
    upgrade) others+=("${packages[@]}" examples ':(exclude)docs/upgrading.md') ;;
    payments) others+=("${packages[@]}" examples "$console" ':(exclude)docs/limits.md') ;;
    simulation | race) others+=("${packages[@]}" examples "$console") ;;
    guard)
        others+=("${packages[@]}" examples "$console" "${payment_api[@]}" "${adapters[@]}" tests/{packages,payments})
        others+=(':(exclude)docs/'{sql,reference/sql-calls}.md)
        ;;
    proxy) others+=(clients/{java,node,python} "$console") ;; # The service behind the proxy is the Go app.
    go | java | node | python) others+=("${packages[@]}" "$console" "${payment_api[@]}" "${adapters[@]}") ;;
    *) return 1 ;;
    esac
    printf '%s\n' "${others[@]}" | grep -vx "clients/$subject"
}

# Prints the ignored files, as `git ls-files --stage` does. Lists of dependencies are never ignored, because the steps
# share their tools.
list_ignored_files() {
    local path paths=()
    while read -r path; do paths+=("$path"); done < <(list_ignored "$1")
    [ ${#paths[@]} = 0 ] || git ls-files --stage -- "${paths[@]}" | grep -vE "$dependency_lists"
}

# Prints the path of the file that records the success of a step or a part with the current inputs.
# It prints nothing if the step must always run, or if there are uncommitted changes.
name_receipt() {
    local hash
    list_ignored "$1" >/dev/null && [ -z "$(git status --porcelain)" ] || return 0
    hash=$({
        # A file that both commands list drops out.
        { git ls-files --stage && list_ignored_files "$1"; } | LC_ALL=C sort | uniq -u
        # Those lists pin the other tools. Debian's packages include PostgreSQL and Chromium.
        go version
        mvn --version 2>&1 | grep -E '^(Apache Maven|Java version)' || true
        dpkg-query --show
        for folder in internal/testkit/pgtest/versions/*; do
            ls "$(scripts/conda-packages.sh "$folder" path)/conda-meta" 2>/dev/null || true
        done
        env | grep -E '^(PAYONCE_|PG|GOFLAGS)' | LC_ALL=C sort
    } | sha256sum)
    echo "${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}/passed/$1-${hash%% *}"
}
