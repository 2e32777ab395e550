#!/bin/sh
# This script restarts nothing, because the operator has to restart one server at a time.
set -e
systemd-sysusers dems.conf
install -d -o root -g dems -m 0750 /etc/dems/pki /etc/dems/mail
install -d -o root -g dems-relay -m 0750 /etc/dems/relay
install -d -o root -g dems-mirror -m 0750 /etc/dems/mirror
install -d -o dems -g dems -m 0750 /etc/dems/members

# A node of 0.5.0 or earlier has no members file, and its data directory may already be missing when it next starts.
record=/etc/dems/members/members.json
has_served() { [ -e /var/lib/dems/topology.json ] || grep -qsx DEMS_KEY=/etc/dems/authority/tokens.key /etc/dems/demsctl.conf; }
if [ ! -e $record ] && has_served; then
	install -o dems -g dems -m 0644 /dev/null $record
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if systemctl --quiet is-active dems-node dems-frontend dems-relay dems-mirror dems-backup-log; then
		cat <<END
DEMS is still running the previous version. To start the new one:
  systemctl try-restart dems-node dems-frontend dems-relay dems-mirror dems-backup-log
With several servers, restart one at a time, and wait until demsctl cluster status shows every node healthy.
When all of them run it, turn on its new features. This cannot be undone:
  demsctl cluster upgrade --yes
END
	fi
	if systemctl --quiet is-enabled dems-backup.timer && ! systemctl --quiet is-enabled dems-backup-log; then
		cat <<END
This server backs up only once an hour. To also save every change in between:
  systemctl enable --now dems-backup-log
To copy those changes to another machine, see /usr/share/doc/dems/docs/operating/backup-and-recovery.md.
END
	fi
fi
