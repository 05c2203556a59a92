#!/bin/sh
# Resolves the class paths of the test applications and the linter into the cache
# folder, unless they are there already. With the argument "path" it only prints
# that folder, which holds NAME.classpath files and the Maven repository.
set -eu
cd "$(dirname "$0")"
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}/maven
complete=$cache/complete-$(cat install-needs.sh pom.xml ./*/pom.xml | cksum | cut -d ' ' -f 1)
if [ "${1:-}" = path ]; then echo "$cache" && exit; fi
[ ! -e "$complete" ] || exit 0

echo "Installing from Maven Central into $cache" >&2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
run_maven() { mvn --batch-mode --quiet -Dmaven.repo.local="$cache/repository" "$@" >&2; }
# resolve NAME BOOT_VERSION PROFILES
resolve() {
    run_maven --file needs/pom.xml -Dboot.version="$2" --activate-profiles "$3" -Dmdep.outputFile="$cache/$1.classpath" \
        org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath
}
resolve servlet 3.5.16 servlet
resolve boot4-jpa 4.2.1 spring,security,jpa
resolve boot3-mybatis 3.5.16 spring,security,mybatis
resolve boot3.0-jdbc 3.0.13 spring,security
resolve library 3.0.13 spring,optional
resolve boot4-junit 4.2.1 spring,jpa,junit,junit-boot4
resolve boot3-junit 3.5.16 spring,jpa,junit,junit-boot3
resolve tracers 4.2.1 tracers
resolve checkstyle 3.5.16 checkstyle

# A build without sources fetches the plugins and libraries that the install test needs.
mkdir -p "$work/clients/java"
tar -cf - pom.xml guard/pom.xml spring-boot-starter/pom.xml | tar -xf - -C "$work/clients/java"
run_maven --file "$work/clients/java/pom.xml" -Dmaven.install.skip install
: >"$complete"
