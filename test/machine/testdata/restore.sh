# The steps of TestRestoreInOneGigabyte. $RESTORE and $RECOVER are the commands of the manual.
set -eE -o pipefail
exec 3>&1 # the trap also runs while the output goes to the file
trap '{ echo "line $LINENO failed: $BASH_COMMAND"; cat said; } >&3' ERR
export DEMS_LOG_DIR=$SCRATCH/user-logs DEMSCTL_TIMEOUT=2m
source "$CHECKOUT/test/manual/testdata/server.sh" 127.0.0.1:8441 127.0.0.1:8081 127.0.0.1:7001

# leave MIB takes all memory but so much.
leave() {
	rm -f /dev/shm/taken
	local used
	used=$(cat /proc/[0-9]*/status 2>/dev/null | awk '/^RssAnon/ { sum += $2 } END { print sum }') || true # a process may exit
	head -c $((LIMIT - used * 1024 - $1 * 1048576)) /dev/zero >/dev/shm/taken
}

# succeeds TEXT COMMANDS and fails TEXT COMMANDS run the commands, and look for the text in their output.
succeeds() {
	eval "$2" &>said
	cat said
	grep -q -e "$1" said
}

fails() {
	if eval "$2" &>said; then return 1; fi
	cat said
	grep -q -e "$1" said
}

has_tickets() { succeeds performance-0 'demsctl --wait --user TORM0001 event show seminar/TOR:performance-0'; }

apt install
demsd setup --city TOR=Toronto --zone America/Toronto
succeeds "Bookings: $TICKETS" "$RESTORE"
demsctl revoke TORD:front
leave "$SPARE_MIB"

# Nothing else loads a second state, and the node survives the attempts.
node=$(cat run/dems-node.pid)
stop='systemctl stop dems-frontend dems-node'
fails "$stop" 'demsctl snapshot verify tonight.backup'
fails "$stop" 'demsd restore --from tonight.backup --data-dir second'
test ! -e second

# A damaged backup is rejected while the services run.
head -c -1 tonight.backup >cut.backup
fails 'it is truncated' 'demsd restore --in-place --from cut.backup'
grep -q 'Nothing was changed' said
test "$(cat run/dems-node.pid)" = "$node"
has_tickets

# If the restored node does not start, the services run on the previous data, which has the revocation.
mv usr/bin/systemctl usr/bin/systemctl.real
cat >usr/bin/systemctl <<'END'
#!/bin/bash
if [[ $* == 'start dems-node' ]]; then
	mv "$0.real" "$0"
	exit 1
fi
exec "$0.real" "$@"
END
chmod +x usr/bin/systemctl
fails 'systemctl start dems-node: exit status 1' "$RESTORE"
grep -q 'Nothing was changed' said
has_tickets

succeeds 'later revocations: 1' "$RESTORE"
has_tickets

former=$(printf '%s\n' var/lib/dems.before-* | tail -1)
leave "$SPARE_MIB"
fails "$stop" "demsd recover --data-dir $former --to former.backup"
test -z "$(find . -maxdepth 1 -name 'former.backup*')"

succeeds "Bookings: $TICKETS" "$RECOVER"
has_tickets
