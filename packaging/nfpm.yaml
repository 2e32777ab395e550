# The Debian package; internal/pack fills in the variables. https://nfpm.goreleaser.com/configuration
name: dems
version: ${VERSION}
arch: ${ARCH}
section: database
priority: optional
maintainer: ${MAINTAINER}
description: |-
  Highly available store for events and bookings that survives software failures
  Every node executes every write, and clients get the result that a majority
  agrees on. A node that returns wrong results is replaced automatically.
license: Apache-2.0
depends: [systemd, ca-certificates, tzdata]
scripts:
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh
  postremove: packaging/postremove.sh
contents:
  - {src: "${PROGRAMS}/demsd", dst: /usr/bin/demsd, expand: true, file_info: {mode: 0755}}
  - {src: "${PROGRAMS}/demsctl", dst: /usr/bin/demsctl, expand: true, file_info: {mode: 0755}}
  - {src: "${PROGRAMS}/demsmirror", dst: /usr/bin/demsmirror, expand: true, file_info: {mode: 0755}}
  - {src: packaging/dems-node.service, dst: /usr/lib/systemd/system/dems-node.service, file_info: {mode: 0644}}
  - {src: packaging/dems-frontend.service, dst: /usr/lib/systemd/system/dems-frontend.service, file_info: {mode: 0644}}
  - {src: packaging/dems-relay.service, dst: /usr/lib/systemd/system/dems-relay.service, file_info: {mode: 0644}}
  - {src: packaging/dems-mirror.service, dst: /usr/lib/systemd/system/dems-mirror.service, file_info: {mode: 0644}}
  - {src: packaging/dems-backup.service, dst: /usr/lib/systemd/system/dems-backup.service, file_info: {mode: 0644}}
  - {src: packaging/dems-backup.timer, dst: /usr/lib/systemd/system/dems-backup.timer, file_info: {mode: 0644}}
  - {src: packaging/dems-backup-log.service, dst: /usr/lib/systemd/system/dems-backup-log.service, file_info: {mode: 0644}}
  - {src: packaging/dems-renew.service, dst: /usr/lib/systemd/system/dems-renew.service, file_info: {mode: 0644}}
  - {src: packaging/dems-renew.timer, dst: /usr/lib/systemd/system/dems-renew.timer, file_info: {mode: 0644}}
  - {src: packaging/sysusers.conf, dst: /usr/lib/sysusers.d/dems.conf, file_info: {mode: 0644}}
  # A change to a released .conf makes dpkg stop and ask on every server where it was edited.
  - {src: packaging/node.conf, dst: /etc/dems/node.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/frontend.conf, dst: /etc/dems/frontend.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/relay.conf, dst: /etc/dems/relay.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/mirror.conf, dst: /etc/dems/mirror.conf, type: config|noreplace, file_info: {mode: 0644}}
  # This one is a template, which postinstall.sh installs, so it may change.
  - {src: packaging/backup.conf, dst: /usr/share/dems/backup.conf, file_info: {mode: 0644}}
  - {src: packaging/alerts.yml, dst: /usr/share/dems/alerts.yml, file_info: {mode: 0644}}
  - {src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/dems, file_info: {mode: 0644}}
  - {src: packaging/copyright, dst: /usr/share/doc/dems/copyright, file_info: {mode: 0644}}
  # Manual pages, completions, the changelog and the licences of the modules.
  - {src: "${SHARED}/", dst: /usr/share, expand: true, file_info: {mode: 0644}}
  # The manual and the files that it links to keep their relative paths, so its links work. A final slash would flatten a tree.
  - {src: docs/, dst: /usr/share/doc/dems/docs, file_info: {mode: 0644}}
  - {src: examples/, dst: /usr/share/doc/dems/examples, file_info: {mode: 0644}}
  - {src: CHANGELOG.md, dst: /usr/share/doc/dems/CHANGELOG.md, file_info: {mode: 0644}}
  - {src: SECURITY.md, dst: /usr/share/doc/dems/SECURITY.md, file_info: {mode: 0644}}
  - {src: frontend/console/hall.js, dst: /usr/share/doc/dems/frontend/console/hall.js, file_info: {mode: 0644}}
  - {src: frontend/console/common/hallwords.js, dst: /usr/share/doc/dems/frontend/console/common/hallwords.js, file_info: {mode: 0644}}
  - {src: test/compare/README.md, dst: /usr/share/doc/dems/test/compare/README.md, file_info: {mode: 0644}}
  - {src: test/compare/internal/, dst: /usr/share/doc/dems/test/compare/internal, file_info: {mode: 0644}}
  - {src: test/simulation/claims_test.go, dst: /usr/share/doc/dems/test/simulation/claims_test.go, file_info: {mode: 0644}}
