#!/bin/sh
# Builds the Spring Boot app. ../README.md describes the arguments.
set -eu
app=tests/packages/matrix/apps/spring
cp "$app"/*.java "$2"
exec "$app/compile.sh" "$1" "$2" shop.Shop
