#!/bin/sh
# Stands in for Debian's update-rc.d while script/setup installs. It registers a new init script as disabled.
[ "${2-}" != defaults ] || set -- "$1" defaults-disabled
exec /usr/sbin/update-rc.d "$@"
