#!/bin/sh
# Installs what the slow tests, the linters and the benchmark need. A folder
# declares its needs in debian-packages.txt, conda-packages.txt or package-lock.json,
# or installs them with its own install-needs.sh.
# Only Debian packages change the system; the rest goes into a cache folder.
set -eu
cd "$(dirname "$0")/.."

# Install the conda packages first, so that a missing micromamba is reported before the system is changed.
for folder in $(scripts/find-folders.sh conda-packages.txt); do scripts/conda-packages.sh "$folder" >/dev/null; done

PAYONCE_DATABASE_URL='' scripts/install-postgres.sh
# Tests use the newest server that is installed, so that one needs the extensions.
major=$(find /usr/lib/postgresql -name initdb 2>/dev/null | cut -d / -f 5 | sort -n | tail -n 1)
packages=$(scripts/find-folders.sh debian-packages.txt | while read -r folder; do
    sed "s/#.*//; s/MAJOR/${major:-15}/" "$folder/debian-packages.txt"
done)
command -v chromium >/dev/null 2>&1 || command -v google-chrome >/dev/null 2>&1 || packages="$packages chromium"
# shellcheck disable=SC2086 # a list of packages
scripts/debian-packages.sh $packages

for folder in $(scripts/find-folders.sh package-lock.json); do scripts/npm-packages.sh "$folder" >/dev/null; done
scripts/stripe-mock.sh >/dev/null
for folder in $(scripts/find-folders.sh install-needs.sh); do "$folder/install-needs.sh"; done
