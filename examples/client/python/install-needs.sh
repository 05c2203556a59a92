#!/bin/sh
# For the tests: installs requirements.txt into a folder inside the virtual environment of clients/python, which has
# httpx's own dependencies, unless it is there already. It prints that folder's path.
set -eu
cd "$(dirname "$0")"
venv=$(../../../clients/python/install-needs.sh)
libraries=$venv/client-$(cksum <requirements.txt | cut -d ' ' -f 1)
if [ ! -e "$libraries/complete" ]; then
    echo "Installing the example client's libraries into $libraries" >&2
    rm -rf "$libraries"
    umask 022
    "$venv/bin/pip" install --quiet --no-deps --target "$libraries" --requirement requirements.txt >&2
    : >"$libraries/complete"
fi
echo "$libraries"
