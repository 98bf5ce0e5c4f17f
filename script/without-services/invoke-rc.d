#!/bin/sh
# Stands in for Debian's invoke-rc.d while script/setup installs. It starts and stops no service.
exit 0
