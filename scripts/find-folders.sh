#!/bin/sh
# Lists the source folders that hold a file of the given name. It needs no git.
set -eu
cd "$(dirname "$0")/.."
find . \( -name '.?*' -o -name node_modules \) -prune -o -name "$1" -exec dirname {} \; | sort
