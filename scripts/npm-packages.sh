#!/bin/sh
# Installs the packages of a folder's package-lock.json outside the tree, unless they are there already, and prints
# their node_modules folder for NODE_PATH. With a second argument "path" it only prints.
set -eu
scripts=$(cd "$(dirname "$0")" && pwd)
cd "$1"
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}
folder=$cache/npm-$(cksum <package-lock.json | cut -d ' ' -f 1)
if [ "${2:-}" != path ] && [ ! -e "$folder/complete" ]; then
    echo "Installing the npm packages of $1 into $folder" >&2
    PATH=$("$scripts/conda-packages.sh" "$scripts/node")/bin:$PATH
    mkdir -p "$folder"
    cp package.json package-lock.json "$folder"
    (cd "$folder" && npm ci --ignore-scripts --no-audit --no-fund >&2)
    : >"$folder/complete"
fi
echo "$folder/node_modules"
