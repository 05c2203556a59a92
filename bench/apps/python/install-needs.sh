#!/bin/sh
# Installs requirements.txt into a folder of the Python package's virtual environment,
# unless it is there already, and prints that folder. With the argument "path" it only prints.
set -eu
cd "$(dirname "$0")"
venv=$(../../../clients/python/install-needs.sh)
libraries=$venv/bench-$(cksum <requirements.txt | cut -d ' ' -f 1)
if [ "${1:-}" != path ] && [ ! -e "$libraries/complete" ]; then
    echo "Installing the benchmark's libraries into $libraries" >&2
    rm -rf "$libraries"
    umask 022
    "$venv/bin/pip" install --quiet --no-deps --target "$libraries" --requirement requirements.txt >&2
    : >"$libraries/complete"
fi
echo "$libraries"
