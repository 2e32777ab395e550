#!/bin/sh
# An upgrade calls this, too, with another argument, and stops nothing.
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
	systemctl disable --now dems-node dems-frontend dems-relay dems-mirror dems-backup-log dems-backup.timer dems-renew.timer
fi
