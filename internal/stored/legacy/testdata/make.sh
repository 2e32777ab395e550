#!/bin/bash
# Writes fixtures.zip with the programs of commit 0efb4f2: make.sh FOLDER-WITH-THE-PROGRAMS
#
#   saved/      a backup and the answers of a cluster after three rounds, and the history of a drill
#   log-only/   n1 of that cluster: no snapshot; its log has a conviction
#   killed/     n2: a snapshot and the log after it; ended by SIGKILL
#   convicted/  n3: convicted, emptied and filled again
#   seed/       the backup, restored and never started
#   later/      a backup and the answers of the restored cluster after a fourth round
#   restored/   n1 of that cluster: the backup's snapshot and the log after it
#   compacted/  n2: a snapshot and an empty log
set -eu
PATH=$(realpath "$1"):$PATH
zip=$(realpath "$(dirname "$0")")/fixtures.zip
work=$(mktemp -d)
cd "$work"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -r "$work"' EXIT

port=$((20000 + RANDOM % 1000 * 10))
at() { echo "127.0.0.1:$((port + $1))"; }
ctl() { demsctl --endpoint "http://$(at 0)" --log-dir user-logs --timeout 60s -o json "$@"; }
ready() { until [ "$(ctl cluster status | grep -o '"healthy"' | wc -l)" = 3 ]; do sleep 0.5; done; }
stop() { kill $(jobs -p) || true; wait; }

node() {
	demsd node --id "n$1" --data-dir "$2" --listen "$(at "$1")" --peers "n1=$(at 1),n2=$(at 2),n3=$(at 3)" \
		--enable-faults --log-level error "${@:3}" &
}

frontend() {
	demsd frontend --listen "$(at 0)" --nodes "$(at 1),$(at 2),$(at 3)" --enable-faults --log-level error &
	ready
}

# ask makes a request under a key of its own. It may be refused.
ask() {
	key=$((${key:-0} + 1))
	ctl --user "$@" --idempotency-key "k$key" >/dev/null 2>&1 || [ $? = 1 ]
}

# round leaves seminar/TORE110M30 of month M with OTWC0002, MTLC0009, TORC0001 and TORC0005, in this order.
round() {
	local first=TORM100${1}30 second=TORE110${1}30 other=MTLA120${1}30
	ask TORM0001 event add "$first" seminar --capacity 2
	ask TORM0001 event add "$second" seminar --capacity 9
	ask MTLM0001 event add "$other" conference --capacity 3
	ask MTLM0001 event add "$first" tradeshow --capacity 1 # forbidden_city
	ask OTWC0002 book "$second" seminar
	ask MTLC0009 book "$first" seminar
	ask TORC0001 book "$first" seminar
	key=$((key - 1))
	ask TORC0001 book "$other" conference # idempotency_key_reused
	ask TORC0005 book "$first" seminar    # event_full
	ask TORC0005 book "$other" conference --customer TORC0001 # forbidden_customer
	ctl --user TORC0001 schedule >/dev/null
	ctl --user MTLM0001 event list seminar >/dev/null
	sleep 1 # reads reach the city logs later
	ask TORM0001 event remove "$first" seminar
	ask TORC0005 book "$other" conference
	ask TORC0005 swap --from "conference/$other" --to "seminar/$second"
	ask OTWC0002 book "$other" conference
	ask OTWC0002 cancel "$other"
}

save() {
	mkdir "$1"
	sleep 3
	ctl snapshot save "$1/backup" >"$1/backup.json"
	for city in TOR MTL OTW; do ctl log $city >"$1/$city.log"; done
}

demsd pki all --nodes n1,n2,n3 --frontends fe1
node 1 log-only
node 2 killed --snapshot-threshold 4 --snapshot-interval 100ms --trailing-logs 2
node 3 convicted
frontend
round 1
stop

node 1 log-only
node 2 killed
node 3 convicted
frontend
ctl fault n3 wrong-results
round 2
until ctl incidents | grep -q readdition; do sleep 0.5; done
ready
round 3
save saved
kill -KILL "$(cat killed/pid)"
stop

for folder in seed restored compacted third; do demsd restore --from saved/backup --data-dir $folder; done
node 1 restored
node 2 compacted --snapshot-threshold 1 --snapshot-interval 500ms --trailing-logs 0
node 3 third
frontend
round 4
save later
stop

demsd dev --listen "$(at 0)" --data-dir dev --log-level error &
ready
ctl drill leader-kill --rounds 1 --rate 60 --clients 4 --data-dir dev --keep drill >/dev/null
cp drill/history.jsonl saved/
stop

rm -f "$zip"
python3 -m zipfile -c "$zip" saved log-only killed convicted seed later restored compacted
