#!/bin/sh
# postinstall.sh has created this file, so dpkg doesn't delete it with the other settings. It may contain a password.
set -e
if [ "$1" = purge ]; then
	rm -f /etc/dems/backup.conf
fi
