#!/usr/bin/env bash
# `make dist` runs this script to build the files of a release into dist/, with their checksums. The arguments select
# which parts to build; the default is all of them. The client packages need pip, npm, and Maven with Java 25.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- linux/amd64 linux/arm64 darwin/arm64 python node java

version=$(cat internal/version/VERSION)
dist=$PWD/dist
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf "$dist"
mkdir "$dist"

for part; do
    echo "Building $part $version"
    case $part in
    */*)
        name=payonce_${version}_${part/\//_}
        # Use the same compiler flags as `make build` and `make image`, so builds for one platform share Go's cache.
        CGO_ENABLED=0 GOOS=${part%/*} GOARCH=${part#*/} go build -trimpath -o "$work/$name/" \
            -ldflags "-s -w -X github.com/payonce/payonce/internal/version.stamp=v$version" ./cmd/...
        scripts/copy-release-files.sh "$work/$name"
        tar -czf "$dist/$name.tar.gz" -C "$work" "$name"
        ;;
    python) python3 -m pip wheel --quiet --no-deps --wheel-dir "$dist" clients/python/ ;;
    node) npm pack --silent --pack-destination "$dist" ./clients/node >/dev/null ;;
    java)
        # Build in a copy, so that no classes from earlier builds end up in the jars.
        tar --exclude target -cf - LICENSE clients/guard.sql clients/java | tar -xf - -C "$work"
        mvn --batch-mode --quiet --file "$work/clients/java/pom.xml" package
        cp "$work"/clients/java/*/target/*.jar "$dist"
        # Ship the parent POM too, because the POM inside each jar refers to it.
        cp clients/java/pom.xml "$dist/payonce-parent-$version.pom"
        ;;
    *) echo "unknown part $part: use OS/ARCH, python, node or java" >&2 && exit 2 ;;
    esac
done

cd "$dist"
shasum -a 256 payonce* >SHA256SUMS
