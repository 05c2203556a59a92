#!/bin/sh
# Resolves the class paths of the test applications and the linter into the cache
# folder, unless they are there already. With the argument "path" it only prints
# that folder, which holds NAME.classpath files and the Maven repository.
set -eu
cd "$(dirname "$0")"
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}/maven
complete=$cache/complete-$(cat install-needs.sh pom.xml ./*/pom.xml | cksum | cut -d ' ' -f 1)
if [ "${1:-}" = path ]; then echo "$cache" && exit; fi

# require NAME OLDEST COMMAND
require() {
    found=$("$3" --version 2>/dev/null | grep -Eow '[0-9]+(\.[0-9]+)*' | head -n 1)
    printf '%s\n' "$2" "$found" | sort -C -V && return
    echo "Install $1 $2 or newer, and put its $3 first in the PATH. Found: ${found:-none}." >&2
    exit 1
}
require Java 25 java
require Java 25 javac
require Maven 3.10 mvn
[ ! -e "$complete" ] || exit 0

echo "Installing from Maven Central into $cache" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
run_maven() { mvn --batch-mode --quiet -Dmaven.repo.local="$cache/repository" "$@" >&2; }
build_classpath=org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath
# resolve NAME BOOT_VERSION PROFILES
resolve() {
    run_maven --file needs/pom.xml -Dboot.version="$2" --activate-profiles "$3" -Dmdep.outputFile="$cache/$1.classpath" \
        "$build_classpath"
}
resolve servlet 3.5.16 servlet
resolve boot4-jpa 4.2.1 spring,security,jpa
resolve boot3-mybatis 3.5.16 spring,security,mybatis
resolve boot3.4-jdbc 3.4.13 spring,security
resolve library 3.4.13 spring,optional
resolve tracers 4.2.1 tracers
resolve checkstyle 3.5.16 checkstyle

# A build without sources fetches the plugins and libraries that "mvn test" and "mvn install" need. Maven fetches its
# JUnit runner only if it finds a test class. The last module, tests, writes the class path.
mkdir -p "$work/clients/java/tests/src/test/java"
tar -cf - pom.xml ./*/pom.xml | tar -xf - -C "$work/clients/java"
echo 'class EmptyTest { }' >"$work/clients/java/tests/src/test/java/EmptyTest.java"
for boot in boot3 boot4; do
    run_maven --file "$work/clients/java/pom.xml" --activate-profiles "tests,$boot" -Dmaven.install.skip install \
        -DexcludeGroupIds=io.github.payonce -Dmdep.outputFile="$cache/$boot-junit.classpath" "$build_classpath"
done
: >"$complete"
