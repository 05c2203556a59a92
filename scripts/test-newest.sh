#!/usr/bin/env bash
# Usage: test-newest.sh [python|node|go|java]...
# Runs each package's suite and its slow-handler cells of the fault matrix on today's newest release of the libraries
# that it supports, and prints their versions. It needs `make tools`. It works in a copy of the repository and a cache
# of its own, so the pinned versions stay as they are.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- python node go java
for language; do
    case $language in
    python | node | go | java) ;;
    *) echo "usage: $0 [python|node|go|java]..." >&2 && exit 2 ;;
    esac
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # Under root, PostgreSQL and PgBouncer run as another user.
git clone --quiet --shared --no-checkout . "$work/payonce"
git -C "$work/payonce" read-tree HEAD
git ls-files -z --cached --others --exclude-standard |
    tar --null --files-from - --ignore-failed-read -cf - | tar -xf - -C "$work/payonce"

# The programs from conda-forge and Maven's downloads are shared with the usual cache.
mkdir -p "$work/cache/maven"
for folder in $(scripts/find-folders.sh conda-packages.txt); do
    prefix=$(scripts/conda-packages.sh "$folder")
    ln -sfn "$prefix" "$work/cache/${prefix##*/}"
done
usual_maven=$(clients/java/install-needs.sh path)
PATH=$(scripts/conda-packages.sh scripts/node)/bin:$PATH
export PAYONCE_CACHE_DIR=$work/cache GOFLAGS="${GOFLAGS:-} -buildvcs=false"
export MAVEN_OPTS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
cd "$work/payonce"

# with_server VARIABLE FOLDER COMMAND... runs a command with a new PostgreSQL server, whose URL is in the variable.
with_server() {
    # shellcheck disable=SC2016 # pg_virtualenv sets these variables
    pg_virtualenv -t sh -c 'cd "$1" && export "$0=postgres://$PGUSER:$PGPASSWORD@127.0.0.1:$PGPORT/postgres" &&
        unset PGHOST PGPORT PGUSER PGPASSWORD PGDATABASE && shift && exec "$@"' "$@"
}

run_suite() { with_server PAYONCE_TEST_DATABASE_URL "$@"; }

# run_cells APPS runs the cells in which a handler outlasts its lease.
run_cells() { PAYONCE_TEST_TIER='' scripts/test.sh matrix -run '^TestMatrix$' -cells "^($1)/slow"; }

upgrade_python() {
    local venv libraries=(
        alembic anyio asgiref asyncpg django django-tenants djangorestframework drf-spectacular fastapi psycopg
        psycopg-binary psycopg-pool psycopg2-binary pydantic sqlalchemy starlette uvicorn
    )
    venv=$(clients/python/install-needs.sh)
    "$venv/bin/pip" install --quiet --upgrade --upgrade-strategy eager "${libraries[@]}"
    rm -r "$venv/extra"
    sed 's/==.*//' clients/python/tests/extra-requirements.txt >"$work/extra.txt"
    # Resolving them apart from FastAPI would mix two versions of OpenTelemetry's API.
    "$venv/bin/pip" install --quiet --no-deps --no-compile --target "$venv/extra" --requirement "$work/extra.txt"
    "$venv/bin/pip" list --format freeze
    "$venv/bin/pip" list --format freeze --path "$venv/extra" | sed 's/$/ (extra)/'
}
test_python() { PATH=$(clients/python/install-needs.sh path)/bin:$PATH run_suite clients/python pytest; }
matrix_python() { run_cells 'fastapi|django'; }

upgrade_node() {
    cd tests/packages/conformance
    # The tools keep their versions. An alias of an older series, such as express4, gets the newest of that series.
    # So does Prisma, because the package does not support Prisma 8.
    # shellcheck disable=SC2016 # JavaScript
    node -e '
        const fs = require("node:fs")
        const manifest = JSON.parse(fs.readFileSync("package.json"))
        const tools = /eslint|^(typescript|@types\/node|esbuild|pnpm)$/
        for (const [name, version] of Object.entries(manifest.dependencies)) {
          const series = name.match(/[\d.]+$/)?.[0]
          const newest = version.startsWith("npm:") ? version.replace(/[\d.]+$/, series ?? "latest") : "latest"
          if (!tools.test(name)) manifest.dependencies[name] = name.includes("prisma") ? "^" + version : newest
        }
        fs.writeFileSync("package.json", JSON.stringify(manifest))'
    rm package-lock.json
    # Without this, one library's outdated peer range would stop the run.
    export npm_config_force=true npm_config_loglevel=error
    npm install --package-lock-only --ignore-scripts --no-audit --no-fund
    ../../../scripts/npm-packages.sh . >/dev/null
    node -e '
        const { packages } = require("./package-lock.json")
        for (const name of [...Object.keys(packages[""].dependencies), "pg-pool"]) {
          console.log(name, packages["node_modules/" + name].version)
        }'
}
test_node() { run_suite clients/node npm test; }
matrix_node() { run_cells express; }

upgrade_go() {
    local module supported='^(github.com/(jackc/pgx|gin-gonic/gin|labstack/echo|lib/pq)|gorm.io/)'
    # The tests of the adapter for Echo 5 are in go-recipes.
    for module in clients/go tests/packages/conformance/apps/go-recipes tests/packages/matrix/apps/go; do
        go -C $module mod edit -json | sed -n 's/.*"Path": "\(.*\)".*/\1/p' | grep -E "$supported" |
            sed 's/$/@latest/' | xargs go -C $module get
        echo "$module:"
        sed 's/^\t//' $module/go.mod | grep -E "$supported"
    done
}
test_go() {
    local status=0
    run_suite clients/go go test -mod=mod -count=1 -vet=off ./... || status=1
    with_server ADMIN_URL tests/packages/conformance/apps/go-recipes go test -mod=mod -count=1 -vet=off || status=1
    return $status
}
matrix_go() { run_cells go; }

run_maven() { mvn --batch-mode -Dmaven.repo.local="$usual_maven/repository" "$@"; }
dependency_plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0

# find_release GROUP:ARTIFACT prints the newest version that is not a milestone or a candidate.
find_release() {
    local group=${1%:*}
    local folder=$usual_maven/repository/${group//.//}/${1#*:}
    # Asking for RELEASE makes Maven download the list of versions.
    run_maven --quiet --update-snapshots --file clients/java/needs/pom.xml -Dboot.version="$pinned_boot" \
        "$dependency_plugin:get" -Dartifact="$1:RELEASE:pom" -Dtransitive=false >&2 || return
    sed -n 's|.*<version>\([0-9.]*\)</version>.*|\1|p' "$folder"/maven-metadata-*.xml | sort -V | tail -n 1 | grep .
}

# Spring Boot chooses the versions of Spring, Hibernate, Tomcat and the like. These libraries may be newer.
upgrade_java() {
    local boot library version pinned_boot managed=
    pinned_boot=$(sed -n 's|.*<boot.version>\(.*\)</boot.version>.*|\1|p' clients/java/pom.xml)
    boot=$(find_release org.springframework.boot:spring-boot-dependencies)
    echo "org.springframework.boot $boot"
    sed -i "s|<boot.version>[^<]*<|<boot.version>$boot<|" clients/java/tests/pom.xml
    for library in org.postgresql:postgresql com.zaxxer:HikariCP org.mybatis:mybatis org.mybatis:mybatis-spring \
        org.springdoc:springdoc-openapi-starter-webmvc-api; do
        version=$(find_release $library)
        echo "$library $version"
        # Drop the version that a dependency names itself, so that the managed one counts.
        sed -i "\|<artifactId>${library#*:}</artifactId>|{n;/<version>/d}" clients/java/tests/pom.xml
        managed+="<dependency><groupId>${library%:*}</groupId><artifactId>${library#*:}</artifactId>"
        managed+="<version>$version</version></dependency>"
    done
    sed -i "/<dependencyManagement>/{n;s|<dependencies>|&$managed|}" clients/java/{tests,needs}/pom.xml

    # The matrix's app uses Jackson 2, which Spring Boot 4 no longer brings.
    local jackson='<groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId>'
    sed -i "\|<id>spring</id>|{n;s|<dependencies>|&<dependency>$jackson</dependency>|}" clients/java/needs/pom.xml
    run_maven --quiet --file clients/java/needs/pom.xml -Dboot.version="$boot" --activate-profiles spring \
        "$dependency_plugin:build-classpath" -Dmdep.outputFile="$work/newest.classpath"
    tr : '\n' <"$work/newest.classpath" | grep -E '/(spring-core|tomcat-embed-core|HikariCP|postgresql)-[^/]*$' |
        xargs -n 1 basename
    # The app gets the newest libraries, whichever Spring Boot it asks for. The package compiles against the oldest.
    cp "$usual_maven"/*.classpath "$work/cache/maven"
    for library in "$work"/cache/maven/boot*.classpath; do cp "$work/newest.classpath" "$library"; done
}
test_java() { run_suite clients/java mvn test --batch-mode -Dmaven.repo.local="$usual_maven/repository"; }
matrix_java() { run_cells spring; }

# Bash would ignore set -e inside a condition, so the status is read afterwards.
run_part() {
    echo "=== newest $2: $1"
    set +e
    (set -e && "$1_$2")
    status=$?
    set -e
    [ $status = 0 ] || failed+=" $2/$1"
}

failed=
for language; do
    run_part upgrade "$language"
    if [ $status = 0 ]; then
        run_part test "$language"
        run_part matrix "$language"
    fi
done
[ -z "$failed" ] || { echo "=== newest FAILED:$failed" && exit 1; }
