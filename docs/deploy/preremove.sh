#!/bin/sh
# Stops the service, except on an upgrade (argument "upgrade" from dpkg, 1 from rpm). Data and configuration are always kept.
set -e
case "$1" in upgrade | 1) exit 0 ;; esac
if [ -d /run/systemd/system ]; then
	systemctl disable --now sqsd-backup.timer sqsd-backup-incremental.timer sqsd.service
fi
