#!/bin/sh
# Restarts the running services with the new binary. A fresh install starts none: run systemctl enable --now sqsd.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart sqsd.service
	systemctl try-restart --no-block 'sqsd-worker@*.service' # a worker first finishes its calls, which can take hours
fi
