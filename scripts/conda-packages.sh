#!/bin/sh
# conda-packages.sh DIR [path] installs the conda-forge packages listed in DIR/conda-packages.txt into a cache folder
# outside the repository, and prints that folder. It skips the installation if the packages are already there, or if
# the second argument is "path".
set -eu
packages=$(sed 's/#.*//' "$1/conda-packages.txt" | xargs)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/payonce
# Under root, servers such as PostgreSQL run as another user, who could not read a cache in root's home.
if [ "$(id -u)" = 0 ]; then cache=/var/cache/payonce; fi
prefix=${PAYONCE_CACHE_DIR:-$cache}/conda-$(echo "$packages" | cksum | cut -d ' ' -f 1)
if [ "${2:-}" != path ] && [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null 2>&1; then
        echo "Put micromamba in the PATH: it installs $packages from conda-forge." >&2
        exit 1
    fi
    echo "Installing from conda-forge into $prefix: $packages" >&2
    rm -rf "$prefix"
    umask 022
    echo "$packages" | xargs micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge >&2
    : >"$prefix/complete"
fi
echo "$prefix"
