#!/bin/sh
# Checks the code that the programs call for known vulnerabilities, with govulncheck at the given version. If
# vuln.go.dev cannot be reached, it builds the database from its source, the module golang.org/x/vulndb.
set -eu
# Use the Go version in go.mod, because its standard library is the one in the programs.
export GOTOOLCHAIN=auto
version=$1
shift
if ! curl -fsS --max-time 10 -o /dev/null https://vuln.go.dev/index/db.json; then
    db=$(mktemp -d)
    trap 'rm -rf "$db"' EXIT
    source=$(go mod download -json golang.org/x/vulndb@latest | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
    echo "vuln.go.dev does not answer: using ${source##*/}" >&2
    go run "golang.org/x/vulndb/cmd/indexdb@${source##*@}" -vulns "$source/data/osv" -out "$db"
    set -- -db "file://$db" "$@"
fi
go run "golang.org/x/vuln/cmd/govulncheck@$version" "$@"
