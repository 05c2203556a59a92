#!/usr/bin/env bash
# Decides what a step of .ci/run depends on: every file except those listed here, and the installed tools.
# If a test starts to read a listed path, take the path off that step's list.

prose=(':(glob)*.md' ':(glob)docs/**/*.md' docs/images)
packages=(clients/{go,java,node,python})
dependency_lists='(go\.mod|pom\.xml|requirements[^/]*\.txt|-packages\.txt|install-needs\.sh)$'

# Prints the paths that cannot affect a step. It fails for a step that must always run.
list_ignored() {
    case $1 in
    unit | server | race) printf '%s\n' "${packages[@]}" ;;
    suites | simulation) printf '%s\n' "${packages[@]}" "${prose[@]}" ;;
    go | java | node | python) printf '%s\n' "${packages[@]}" "${prose[@]}" | grep -vx "clients/$1" ;;
    matrix) printf '%s\n' "${prose[@]}" ;;
    examples | lint | quickstart) return ;;
    *) return 1 ;;
    esac
    echo bench
}

# Prints the path of the file that records a step's success with the current inputs.
# It prints nothing if the step must always run, or if there are uncommitted changes.
name_receipt() {
    local listed ignored=() hash
    listed=$(list_ignored "$1") && [ -z "$(git status --porcelain)" ] || return 0
    [ -z "$listed" ] || mapfile -t ignored <<<"$listed"
    hash=$({
        # A file that both commands list drops out. Lists of dependencies stay, because steps share their tools.
        {
            git ls-files --stage
            [ -z "$listed" ] || git ls-files --stage -- "${ignored[@]}" | grep -vE "$dependency_lists"
        } | LC_ALL=C sort | uniq -u
        # Those lists pin the other tools. Debian's packages include PostgreSQL, Java and Chromium.
        go version
        dpkg-query --show
        for folder in internal/testkit/pgtest/versions/*; do
            ls "$(scripts/conda-packages.sh "$folder" path)/conda-meta" 2>/dev/null || true
        done
        env | grep -E '^(PAYONCE_|PG|GOFLAGS)' | LC_ALL=C sort
    } | sha256sum)
    echo "${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}/passed/$1-${hash%% *}"
}
