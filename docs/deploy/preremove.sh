#!/bin/sh
# Stops the services, except on an upgrade (argument "upgrade" from dpkg, 1 from rpm). Data and configuration are always kept.
set -e
case "$1" in upgrade | 1) exit 0 ;; esac
if [ -d /run/systemd/system ]; then
	systemctl stop 'sqsd-worker@*.service'
	systemctl disable sqsd-worker@.service # all instances
	systemctl disable --now sqsd-backup.timer sqsd-backup-incremental.timer sqsd.service
fi
