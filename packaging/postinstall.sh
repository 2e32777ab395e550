#!/bin/sh
# Running servers go on with the program they started with: an operator restarts one at a time.
set -e
systemd-sysusers dems.conf
install -d -o root -g dems -m 0750 /etc/dems/pki
install -d -o root -g dems-relay -m 0750 /etc/dems/relay
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
