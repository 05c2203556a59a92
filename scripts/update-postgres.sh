#!/bin/sh
# Installs the newest available minor release of each PostgreSQL that the tests use, and prints the
# versions. A minor release can refuse SQL that its predecessor accepted.
set -eu
cd "$(dirname "$0")/.."
PAYONCE_DATABASE_URL='' scripts/install-postgres.sh
apt-get update -qq
for server in /usr/lib/postgresql/*/bin/postgres; do
    major=$(echo "$server" | cut -d / -f 5)
    DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 apt-get install -y -qq --only-upgrade "postgresql-$major" "postgresql-client-$major" >/dev/null
    "$server" --version
done
for folder in internal/testkit/pgtest/versions/*; do
    # Skip a version that the system has installed, because the tests use that one.
    [ ! -e "/usr/lib/postgresql/${folder##*/}/bin/initdb" ] || continue
    prefix=$(scripts/conda-packages.sh "$folder")
    # The pin keeps the update within the major version.
    echo "postgresql ${folder##*/}.*" >"$prefix/conda-meta/pinned"
    (umask 022 && micromamba update --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge postgresql libpq >&2)
    "$prefix/bin/postgres" --version
done
