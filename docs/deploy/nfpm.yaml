# nFPM configuration for the deb and rpm packages; docs/deploy/package.sh sets the variables.
name: sqsd
arch: ${ARCH}
version: ${VERSION}
section: net
maintainer: The sqsd authors <sqsd@localhost>
description: An Amazon SQS-compatible message queue
license: Apache-2.0
contents:
  - {src: "${PROGRAM}", expand: true, dst: /usr/bin/sqsd, file_info: {mode: 0755}}
  - {src: docs/deploy/sqsd.service, dst: /usr/lib/systemd/system/sqsd.service, file_info: {mode: 0644}}
  - {src: docs/deploy/sqsd-worker@.service, dst: /usr/lib/systemd/system/sqsd-worker@.service, file_info: {mode: 0644}}
  - {dst: /etc/sqsd/workers, type: dir, file_info: {mode: 0755}}
  - {src: docs/deploy/sqsd-backup.service, dst: /usr/lib/systemd/system/sqsd-backup.service, file_info: {mode: 0644}}
  - {src: docs/deploy/sqsd-backup.timer, dst: /usr/lib/systemd/system/sqsd-backup.timer, file_info: {mode: 0644}}
  - src: docs/deploy/sqsd-backup-incremental.service
    dst: /usr/lib/systemd/system/sqsd-backup-incremental.service
    file_info: {mode: 0644}
  - src: docs/deploy/sqsd-backup-incremental.timer
    dst: /usr/lib/systemd/system/sqsd-backup-incremental.timer
    file_info: {mode: 0644}
  - {src: docs/deploy/sqsd.conf, dst: /etc/sqsd/sqsd.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: "${COMPLETION}", expand: true, dst: /usr/share/bash-completion/completions/sqsd, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/sqsd/copyright, file_info: {mode: 0644}}
  - {src: "${LICENSES}", expand: true, dst: /usr/share/doc/sqsd/THIRD_PARTY_LICENSES, file_info: {mode: 0644}}
scripts:
  preinstall: docs/deploy/preinstall.sh
  postinstall: docs/deploy/postinstall.sh
  preremove: docs/deploy/preremove.sh
