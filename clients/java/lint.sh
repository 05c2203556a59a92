#!/bin/sh
# Runs Checkstyle on the library and the test applications, and compiles the library with warnings as errors.
# The test applications are compiled by the conformance suite, which also treats warnings as errors.
set -eu
cd "$(dirname "$0")/../.."
cache=$(clients/java/install-needs.sh path)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git ls-files --cached --others --exclude-standard 'clients/*.java' 'tests/packages/*.java' ':!clients/java/IdempotencyGuard.java' \
    ':!*/Contract.java' |
    xargs java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$(cat "$cache/checkstyle.classpath")" \
        com.puppycrawl.tools.checkstyle.Main -c clients/java/checkstyle.xml
javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -Xlint:all,-classfile,-path -Werror -d "$work" \
    -cp "$(cat "$cache/library.classpath")" clients/java/IdempotencyGuard.java clients/java/*/src/main/java/io/github/payonce/*/*.java
