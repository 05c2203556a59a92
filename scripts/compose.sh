#!/bin/sh
# Runs Docker Compose: the plugin if it is installed, and otherwise Debian's docker-compose.
set -eu
if docker compose version >/dev/null 2>&1; then exec docker compose "$@"; fi
exec docker-compose "$@"
