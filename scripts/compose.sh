#!/bin/sh
# Runs Docker Compose: the plugin if it is installed, and otherwise Debian's docker-compose.
set -eu
# The server needs a secret for its webhooks, which must stay the same in later runs.
settings=$(dirname "$0")/../.env
if [ -z "${OUTBOX_SECRET:-}" ] && ! grep -qs '^OUTBOX_SECRET=' "$settings"; then
    (umask 077 && printf '\nOUTBOX_SECRET=whsec_%s\n' "$(head -c 32 /dev/urandom | base64)" >>"$settings")
fi
if docker compose version >/dev/null 2>&1; then exec docker compose "$@"; fi
exec docker-compose "$@"
