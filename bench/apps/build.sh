#!/bin/sh
# Usage: build.sh APP CLIENTS DIR
# Builds the app APP in the empty folder DIR, using the payonce packages in the folder CLIENTS. Both paths must be
# absolute. The script prints the command that starts the app, with a newline after each argument.
# Third-party libraries come from `make tools`.
set -eu
app=$1 clients=$2 dir=$3
cd "$(dirname "$0")/../.."
apps=$PWD/bench/apps

print_command() { printf '%s\n' "$@"; }

print_python_command() {
    print_command env "PYTHONPATH=$apps/python:$clients/python:$("$apps/python/install-needs.sh" path)" \
        "$(clients/python/install-needs.sh path)/bin/python3" -B "$@"
}

compile_java() {
    javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -parameters -Xlint:all,-classfile,-path,-serial -Werror -d "$dir" "$@"
}

case $app in
fastapi_sync | fastapi_async | fastapi_sync_plain | fastapi_async_plain)
    # The long keep-alive timeout keeps connections open while the other apps are measured.
    print_python_command -m uvicorn --log-level warning --timeout-keep-alive 600 "$app:app"
    ;;
django)
    print_python_command -c "import django_app, os, waitress; waitress.serve(django_app.app, host='127.0.0.1', port=os.environ['PORT'])"
    ;;
gorm)
    cd "$clients/../bench/apps/gorm" # Each version of the package gets the app that was written for it.
    cp go.mod go.sum "$dir"
    go mod edit -replace "github.com/payonce/payonce/clients/go=$clients/go" "$dir/go.mod"
    go build -modfile "$dir/go.mod" -buildvcs=false -ldflags='-s -w' -o "$dir/app" .
    print_command "$dir/app"
    ;;
prisma)
    modules=$(scripts/npm-packages.sh tests/packages/conformance path)
    PATH=$(scripts/conda-packages.sh scripts/node path)/bin:$modules/.bin:$PATH
    mkdir -p "$dir/app/node_modules"
    ln -s "$modules" "$dir/node_modules"
    ln -s "$(scripts/npm-packages.sh "$apps/prisma" path)/@node-idempotency" "$dir/app/node_modules"
    cp -R "$clients/node" "$dir/app/node_modules/payonce"
    cp "$apps"/prisma/*.* "$dir/app"
    cd "$dir/app"
    # Only migrations use Prisma's schema engine. Pointing the variable to a dummy keeps Prisma from downloading it.
    PRISMA_SCHEMA_ENGINE_BINARY=/bin/false CHECKPOINT_DISABLE=1 prisma generate --no-hints --schema schema.prisma >&2
    tsc --noCheck >&2 # lint.sh checks the types.
    print_command "$(command -v node)" "$dir/app/main.js"
    ;;
spring)
    cache=$(clients/java/install-needs.sh path)
    # Compile the payonce library against the oldest supported Spring Boot, as for a release. The app itself runs on
    # Spring Boot 4, without Spring Security.
    find "$clients"/java/*/src/main/java -name '*.java' >"$dir/sources"
    compile_java -cp "$(cat "$cache/library.classpath")" "@$dir/sources"
    path=$dir:$(tr : '\n' <"$cache/boot4-jpa.classpath" | grep -v 'security[^/]*$' | paste -sd : -)
    compile_java -cp "$path" "$apps"/spring/*.java
    # aliveBypassWindowMs keeps HikariCP from testing each connection that was idle while the other apps were measured.
    print_command java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "-Djava.io.tmpdir=$dir" -Dcom.zaxxer.hikari.aliveBypassWindowMs=600000 \
        -cp "$path:$clients/java/spring-boot-starter/src/main/resources" shop.Shop
    ;;
*)
    echo "There is no app named $app." >&2
    exit 2
    ;;
esac
