#!/bin/sh
# Creates the service users.
set -e
getent passwd sqsd >/dev/null || useradd --system --user-group --home-dir /var/lib/sqsd --shell /usr/sbin/nologin sqsd
getent passwd sqsd-worker >/dev/null ||
	useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin sqsd-worker
