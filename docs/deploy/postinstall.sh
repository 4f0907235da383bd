#!/bin/sh
# Restarts a running service with the new binary. A fresh install does not start it: run systemctl enable --now sqsd.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart sqsd.service
fi
