#!/bin/sh
# This script restarts nothing, because the operator has to restart one server at a time.
set -e
systemd-sysusers dems.conf
install -d -o root -g dems -m 0750 /etc/dems/pki /etc/dems/mail
install -d -o root -g dems-relay -m 0750 /etc/dems/relay
install -d -o root -g dems-mirror -m 0750 /etc/dems/mirror
install -d -o dems -g dems -m 0750 /etc/dems/members

# dpkg would stop and ask whenever the template changes. The file is private, because a copy command may contain a password.
# The checksum is that of the unedited file of 0.12.0, whose example neither syncs the backups nor copies the log.
backup_conf=/etc/dems/backup.conf
outdated=b99f43ce5f92f14a314b87e954cc7cfceb191fb1eaac6f762f128713c8e8c99a
if [ ! -e $backup_conf ] || [ "$(sha256sum <$backup_conf)" = "$outdated  -" ]; then
	install -m 0600 /usr/share/dems/backup.conf $backup_conf
fi
if grep -Eq '^ *DEMSCTL_COPY(_LOG)?=' $backup_conf && ! grep -q '^ *DEMSCTL_COPY_BACK=' $backup_conf; then
	cat <<END
If this server's whole disk is rolled back, it will sell the same seats again, because it does not read its copies.
To prevent that, complete the copy commands in $backup_conf. See /usr/share/doc/dems/docs/operating/upgrade-notes.md.
END
fi

# A node of 0.5.0 or earlier has no members file, and its data directory may already be missing when it next starts.
record=/etc/dems/members/members.json
has_served() { [ -e /var/lib/dems/topology.json ] || grep -qsx DEMS_KEY=/etc/dems/authority/tokens.key /etc/dems/demsctl.conf; }
if [ ! -e $record ] && has_served; then
	install -o dems -g dems -m 0644 /dev/null $record
fi

# The format number in node.json is the feature level of the data. This version runs beside older ones only from $floor on.
floor=10
highest=11
level=$(sed -n 's/^ *"format": \([0-9]*\).*/\1/p' /var/lib/dems/node.json 2>/dev/null || true)
is_below_floor() { [ "${level:-$floor}" -lt $floor ]; }
if is_below_floor; then
	cat <<END
This server's data is at feature level $level. The new version raises it to level $floor when it starts. This cannot be undone.
If you have several servers, do not restart one at a time: stop all servers, install this version on each, and then start them again.
First, on every server:
  systemctl stop dems-node dems-frontend
Then, on every server:
  systemctl start dems-node dems-frontend
  systemctl try-restart dems-relay dems-mirror dems-backup-log
See /usr/share/doc/dems/docs/operating/upgrade.md.
END
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if ! is_below_floor && systemctl --quiet is-active dems-node dems-frontend dems-relay dems-mirror dems-backup-log; then
		cat <<END
DEMS is still running the previous version. To start the new one:
  systemctl try-restart dems-node dems-frontend dems-relay dems-mirror dems-backup-log
With several servers, restart one at a time, and wait until demsctl cluster status shows every node healthy.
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

if [ "${level:-$highest}" -lt $highest ]; then
	cat <<END
Seven days after all servers run the new version, the cluster raises itself to feature level $highest. This cannot be undone.
To raise it as soon as they all run it:
  demsctl cluster upgrade --yes
To stay able to downgrade, see /usr/share/doc/dems/docs/operating/upgrade.md.
END
fi
