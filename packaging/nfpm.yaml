# The Debian package; make deb fills in the variables. https://nfpm.goreleaser.com/configuration
name: dems
version: ${VERSION}
arch: ${ARCH}
section: database
priority: optional
maintainer: The DEMS authors <dems@localhost>
description: |-
  Highly available store for events and bookings that survives software failures
  Every node executes every request, and clients get what a majority answered.
  A node that answers wrongly is removed, emptied and added again.
license: Apache-2.0
depends: [systemd, ca-certificates]
scripts:
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh
contents:
  - {src: "${PROGRAMS}/demsd", dst: /usr/bin/demsd, expand: true, file_info: {mode: 0755}}
  - {src: "${PROGRAMS}/demsctl", dst: /usr/bin/demsctl, expand: true, file_info: {mode: 0755}}
  - {src: packaging/dems-node.service, dst: /usr/lib/systemd/system/dems-node.service, file_info: {mode: 0644}}
  - {src: packaging/dems-frontend.service, dst: /usr/lib/systemd/system/dems-frontend.service, file_info: {mode: 0644}}
  - {src: packaging/dems-relay.service, dst: /usr/lib/systemd/system/dems-relay.service, file_info: {mode: 0644}}
  - {src: packaging/sysusers.conf, dst: /usr/lib/sysusers.d/dems.conf, file_info: {mode: 0644}}
  - {src: packaging/node.conf, dst: /etc/dems/node.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/frontend.conf, dst: /etc/dems/frontend.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/relay.conf, dst: /etc/dems/relay.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: packaging/alerts.yml, dst: /usr/share/dems/alerts.yml, file_info: {mode: 0644}}
  - {src: docs/, dst: /usr/share/doc/dems, file_info: {mode: 0644}} # a final slash would flatten the tree
  - {src: LICENSE, dst: /usr/share/doc/dems/copyright, file_info: {mode: 0644}}
