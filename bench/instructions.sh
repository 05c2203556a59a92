#!/usr/bin/env bash
# Counts the CPU instructions that PostgreSQL needs to start and finish a charge, including both commits.
# Unlike a duration, an instruction count is reproducible on a busy machine. Needs valgrind; run it as a normal user.
#
# usage: bench/instructions.sh PAYONCE [SQL]
# PAYONCE is the payonce binary that installs the schema to measure. It may be the current version, or the release with
# schema version 7.
# SQL runs before the measurement, for example to drop a constraint.
# The optional environment variable SUBJECT sets the `subject` field of every charge.
set -euo pipefail
PATH=$(pg_config --bindir):$PATH
work=$(mktemp -d)
trap 'pg_ctl stop -s -D "$work/data" 2>/dev/null || true; rm -rf "$work"' EXIT
url="postgres:///postgres?host=$work"

initdb --no-sync --auth trust --encoding UTF8 --locale C -D "$work/data" >/dev/null
pg_ctl start -s -D "$work/data" -l "$work/log" -o "-c listen_addresses= -k $work -F"
"$1" migrate --database-url "$url" >/dev/null 2>"$work/error" || { cat "$work/error" >&2; exit 1; }
psql -q -v ON_ERROR_STOP=1 "$url" -c "${2:-}" -f "$(dirname "$0")/instructions.sql" -c "CALL charge_orders(1000, 'succeeded')"
pg_ctl stop -s -D "$work/data"

count() {
    echo "CALL charge_orders($1, '$2', \$\$${SUBJECT:-}\$\$)" |
        valgrind --tool=callgrind --callgrind-out-file="$work/count" postgres --single -F -D "$work/data" postgres >"$work/log" 2>&1
    if grep ERROR "$work/log" >&2; then return 1; fi
    sed -n 's/^summary: //p' "$work/count"
}
count 1 pending >/dev/null # the first start rebuilds caches
for status in succeeded pending; do
    few=$(count 20 $status)
    many=$(count 220 $status)
    echo "$status: $(((many - few) / 200)) instructions per charge"
done
