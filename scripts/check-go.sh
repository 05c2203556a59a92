#!/bin/sh
# Says what to do where Go is missing, too old to read go.mod, or unable to download what the programs need. From 1.21
# on, Go fetches the version that go.mod names by itself.
set -eu
cd "$(dirname "$0")/.."

ask_for_go() {
    cat >&2 <<END
payonce needs Go 1.21 or newer, and $1.
Install it from https://go.dev/dl, or from your distribution's packages. Debian 12 has it in its backports:
    apt-get install -t bookworm-backports golang-go
END
    exit 1
}

command -v go >/dev/null || ask_for_go "there is none in the PATH"
found=$(GOTOOLCHAIN=local go version) # Without that variable, even this command downloads a toolchain.
minor=$(echo "$found" | sed -n 's/.*go1\.\([0-9]*\).*/\1/p')
[ "${minor:-21}" -ge 21 ] || ask_for_go "this is $found"

# Listing the packages downloads the toolchain and the modules. Any other error is left for the build to report.
{ go list -buildvcs=false -deps ./cmd/... 2>&1 >/dev/null || echo failed; } | {
    download='' error='' line=''
    while IFS= read -r line; do
        case $line in
        'go: downloading '*) download=yes && echo "$line" >&2 ;;
        failed) break ;;
        *) error=${error:-$line} ;; # Go repeats it for each import.
        esac
    done
    if [ "$line" != failed ] || [ -z "$download" ]; then exit 0; fi
    cat >&2 <<END

$error

Go is installed, but could not download what go.mod names: $(sed -n 's/^toolchain go/Go /p' go.mod) and the modules.
If your network blocks Go's module proxy, set GOPROXY to a mirror. In mainland China, for example:
    go env -w GOPROXY=https://goproxy.cn,direct
docs/install.md says more, and how to install payonce without Go.
END
    exit 1
}
