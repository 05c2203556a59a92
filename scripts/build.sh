#!/usr/bin/env bash
# Builds the programs, and any packages named as arguments, into bin/. `make build` and `make run` both use this
# script, so they pass the same flags and share Go's build cache. STAMP is the linker flag that sets the release
# version.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/check-go.sh
# Go embeds the commit in the program, and fails if git refuses to read the repository, for example because another
# user owns it. Build without the commit in that case.
stamp_commit=auto
git rev-parse HEAD >/dev/null 2>&1 || stamp_commit=false

echo "Building payonce. The first time, Go fetches and compiles about 500 packages, which takes a few minutes."
# With -v, Go prints the name of each package that it compiles. Any other line is a download or an error.
CGO_ENABLED=0 go build -v -trimpath -buildvcs=$stamp_commit -ldflags "${STAMP:-}" -o bin/ ./cmd/... "$@" 2>&1 | {
    compiled=0
    while IFS= read -r line; do
        if [[ $line == *[[:space:]]* ]]; then
            echo "$line" >&2
        elif ((++compiled % 50 == 0)); then
            echo "  $compiled packages compiled"
        fi
    done
}
