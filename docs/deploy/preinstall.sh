#!/bin/sh
# Creates the service user.
set -e
getent passwd sqsd >/dev/null || useradd --system --user-group --home-dir /var/lib/sqsd --shell /usr/sbin/nologin sqsd
