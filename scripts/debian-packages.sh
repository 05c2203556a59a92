#!/bin/sh
# Installs the named Debian packages if they are missing, as root or with sudo. It first prints their names, and asks
# for confirmation if it runs in a terminal outside CI.
set -eu
if ! command -v dpkg-query >/dev/null 2>&1; then
    echo "This is not Debian or Ubuntu. Install your system's equivalents of: $*" >&2
    exit 0
fi
missing=
for package in $(printf '%s\n' "$@" | sort -u); do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing="$missing $package"
done
[ -n "$missing" ] || exit 0

echo "These system packages will be installed:$missing"
if [ -t 0 ] && [ -z "${CI:-}" ]; then
    printf 'Continue? [Y/n] '
    read -r reply
    case $reply in '' | [Yy]*) ;; *) exit 1 ;; esac
fi
as_root=
if [ "$(id -u)" != 0 ]; then as_root=sudo; fi
$as_root apt-get update -qq
# shellcheck disable=SC2086 # a list of packages
$as_root env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 apt-get install -y -qq --no-install-recommends $missing >/dev/null
# Disable services that would take ports at the next boot. Prometheus would take the simulator's, 9090.
for service in prometheus nginx; do
    case $missing in
        *$service*) $as_root systemctl disable $service >/dev/null 2>&1 || true ;;
    esac
done
