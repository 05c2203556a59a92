#!/usr/bin/env bash
# Stands in for the commands with which docs/going-live.md would change the machine. The test has moved the page's paths
# below the folder $MACHINE, and put an existing user in the place of the service's.

sudo() { "$@"; }

# Checks the installed unit, and runs its command as systemd would: as its user, and with only its settings.
systemctl() {
    [ "$*" = 'enable --now payonce' ]
    local unit=$MACHINE/etc/systemd/system/payonce.service user become=()
    read_unit() { sed -n "s/^$1=//p" "$unit"; }
    systemd-analyze verify --man=no --recursive-errors=no "$unit" >&2
    user=$(read_unit User)
    [ "$user" = "$(id -un)" ] || become=(setpriv --reuid "$user" --regid "$(id -g "$user")" --clear-groups)
    # shellcheck disable=SC2016,SC2046,SC2086 # systemd splits these lines too, and ignores a line with "export"
    env -i $SERVICE_ENVIRONMENT $(read_unit Environment) bash -ec '
        export() { :; }; set -a; . "$1"; cd "$2"; exec "${@:3}"' - \
        "$(read_unit EnvironmentFile)" "$(read_unit WorkingDirectory)" "${become[@]}" $(read_unit ExecStart) \
        >service.log 2>&1 &
}
