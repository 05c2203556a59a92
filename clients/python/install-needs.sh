#!/bin/sh
# Installs tests/*requirements*.txt from PyPI into a virtual environment outside the tree, unless they are
# there already, and prints its folder. With the argument "path", it prints the folder without installing
# anything.
set -eu
cd "$(dirname "$0")/../.."
tests=clients/python/tests
conda=$(scripts/conda-packages.sh tests/packages/conformance "${1:-}")
venv=$conda-pypi-$(cat "$tests"/requirements*.txt | cksum | cut -d ' ' -f 1)
if [ "${1:-}" != path ] && [ ! -e "$venv/complete" ]; then
    echo "Installing $tests/requirements.txt into $venv" >&2
    rm -rf "$venv"
    umask 022
    "$conda/bin/python" -m venv "$venv"
    "$venv/bin/pip" install --quiet --no-deps --requirement "$tests/requirements.txt" >&2
    "$venv/bin/pip" install --quiet --no-deps --target "$venv/fastapi-0.115" --requirement "$tests/requirements-fastapi-0.115.txt" >&2
    : >"$venv/complete"
fi
list=$tests/extra-requirements.txt
if [ "${1:-}" != path ] && ! cmp -s "$list" "$venv/extra/requirements.txt"; then
    rm -rf "${venv:?}/extra"
    umask 022
    "$venv/bin/pip" install --quiet --no-deps --no-compile --target "$venv/extra" --requirement "$list" >&2
    cp "$list" "$venv/extra/requirements.txt"
fi
echo "$venv"
