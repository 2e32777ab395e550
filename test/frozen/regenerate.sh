#!/usr/bin/env bash
# Writes the fixtures in testdata/COMMIT with the code of that commit, never with the checkout's.
# log.txt comes out the same every time. The others get new times and keys.
set -euo pipefail

commit=${1:?usage: regenerate.sh COMMIT}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
out=$here/testdata/$commit
work=$(mktemp -d)
server=
trap '[[ -z $server ]] || stop; rm -rf "$work"' EXIT

start() {
	: >ready
	demsd dev --auth --data-dir data --listen 127.0.0.1:0 >ready &
	server=$!
	await grep -q '^ready: ' ready
	DEMS_ENDPOINTS=$(sed -n 's/^ready: //p' ready)
	export DEMS_ENDPOINTS DEMS_KEY=data/pki/tokens.key DEMS_LOG_DIR=none
}

stop() {
	kill "$server"
	wait "$server"
	server=
}

await() {
	local deadline=$((SECONDS + 20))
	until "$@" >/dev/null; do
		((SECONDS < deadline)) || { tail data/*/log; echo "timed out: $*"; return 1; } >&2
		sleep 0.5
	done
}

applied() { demsctl -o json cluster status | jq '[.nodes[].applied] | max'; }
all_equal() { demsctl -o json cluster status | jq -e '[.nodes[].digest] | unique | length == 1'; }
has_snapshot() { compgen -G "data/$1/snapshots/*-$(applied)-*[0-9]"; }

book() {
	for customer in "$@"; do
		demsctl --user "$customer" book seminar/TORM100530 --idempotency-key "key-$customer"
	done
}

pack() { tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$@"; }

cd "$work"
mkdir -p "$out" source/test/frozen bin
git -C "$here/../.." archive "$commit" | tar -x -C source
go -C source build -o "$work/bin" ./cmd/...
PATH=$work/bin:$PATH

cp "$here"/{log,story}_test.go source/test/frozen
go -C source test -vet=off -run '^TestLog$' ./test/frozen -args -write "$out/log.txt"

# What the snapshots have. The log before them is dropped. n3 is in its second incarnation.
DEMSD_SNAPSHOT_INTERVAL=200ms DEMSD_SNAPSHOT_THRESHOLD=1 DEMSD_TRAILING_LOGS=1 start
demsctl --user TORM0001 event add seminar/TORM100530 --capacity 20
demsctl --user OTWM0001 event add conference/OTWA110530 --capacity 2
book MTLC0005 TORC0001 OTWC0003 MTLC0002 TORC0004
demsctl revoke MTLC0666
demsctl cluster replace n3
for node in n1 n2 n3; do await has_snapshot $node; done
stop

# What only the tails of the logs have.
start
book OTWC0009 MTLC0007 TORC0008
demsctl --user TORC0001 cancel seminar/TORM100530
demsctl --user MTLC0002 swap --from seminar/TORM100530 --to conference/OTWA110530
demsctl --user MTLC0002 schedule
demsctl -o json snapshot save cluster.backup >"$out/backup.json"
install -m 644 cluster.backup "$out"
await all_equal
stop

demsd pki token --dir data/pki --user TORM0001 >data/pki/manager.token
demsd pki token --dir data/pki --user MTLC0005 >data/pki/customer.token
demsd pki token --dir data/pki --operator Alice >data/pki/operator.token
demsd pki token --dir data/pki --auditor backup >data/pki/auditor.token
date -u +%FT%TZ >"$out/written"

pack "$out/pki.tar.gz" -C data/pki .
pack "$out/folders.tar.gz" -C data --exclude=log dev.json n1 n2 n3
