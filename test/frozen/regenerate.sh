#!/usr/bin/env bash
# Writes the fixtures in testdata/COMMIT with the code of that commit, never with the checkout's.
# The commit needs a row in test/internal/release. The text in log.txt.gz comes out the same every time.
# The others get new times and keys.
set -euo pipefail

commit=${1:?usage: regenerate.sh COMMIT}
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
out=$here/testdata/$commit
work=$(mktemp -d)
server=
joiner=
follower=
postgres=
trap '[[ -z $follower ]] || kill $follower; [[ -z $server ]] || stop; [[ -z $postgres ]] || stop_postgres; rm -rf "$work"' EXIT

table=$here/../internal/release/release.go
level=$(sed -n "s/.*Commit: \"$commit\", Level: \([0-9]*\).*/\1/p" "$table")
[[ -n $level ]] || { echo "$commit has no row in $table" >&2; exit 1; }
GOTOOLCHAIN=go$(sed -n "s/.*Go: \"\(.*\)\", Commit: \"$commit\".*/\1/p" "$table")
export GOTOOLCHAIN
first_of_level=$(sed -n "s/.*Commit: \"\(.*\)\", Level: $level}.*/\1/p" "$table" | head -1)
nodes=(n1 n2 n3)

start() {
	: >ready
	demsd dev --auth --data-dir data --listen 127.0.0.1:0 >ready &
	server=$!
	await grep -q '^ready: ' ready
	DEMS_ENDPOINTS=$(sed -n 's/^ready: //p' ready)
	export DEMS_ENDPOINTS DEMS_KEY=data/pki/tokens.key DEMS_LOG_DIR=none
}

stop() {
	# shellcheck disable=SC2086 # there may be no joiner
	kill "$server" $joiner && wait "$server" $joiner
	server='' joiner=''
}

await() {
	local deadline=$((SECONDS + ${patience:-20}))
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

# join_n4 adds a node, which later starts of dev run like the founders.
join_n4() {
	local address=127.0.0.1:$((20000 + RANDOM % 12000)) peers
	peers=$(demsctl -o json registry | jq -r '[.nodes[] | .id + "=" + .address] | join(",")')
	demsd pki issue --dir data/pki --role node --id n4
	demsd node --id n4 --data-dir data/n4 --pki-dir data/pki --listen "$address" --peers "$peers,n4=$address" 2>n4.log &
	joiner=$!
	demsctl cluster add n4 "$address"
}

# level2_snapshots raises the level, and makes what the snapshots have of level 2.
level2_snapshots() {
	demsctl cluster upgrade --yes
	demsctl city add VAN Vancouver
	demsctl --user VANM0001 event add seminar/VANE120530 --capacity 1 --title 'Café "Zoë"; 東京' --start-time 19:30
	demsctl --user VANC0001 book seminar/VANE120530
	demsctl changes --cursor cursor >/dev/null

	for customer in VANC0002 VANC0003; do demsctl --user $customer waitlist join seminar/VANE120530; done
	demsctl --user OTWM0001 event add seminar/OTWM130530 --capacity 1 --closes 2099-01-01T00:00:00Z
	demsctl --user OTWC0001 hold seminar/OTWM130530 --seconds 3600
	demsctl --user OTWC0002 waitlist join seminar/OTWM130530

	# These lack a capacity. The refusals fill a segment of the history, and compress well.
	local description
	description=$(printf '𝄞%.0s' {1..2000})
	for _ in {1..34}; do
		demsctl --user MTLM0001 event add tradeshow/MTLM140530 --description "$description" 2>/dev/null || true
	done

	join_n4
	demsctl cluster remove n1 --yes
	nodes=(n2 n3 n4)
}

get() { curl -fsS -H "Authorization: Bearer $(demsd pki token --dir data/pki --user "$1")" "$DEMS_ENDPOINTS$2"; }

# page prints a user, an address, and the answer that the user gets there.
page() { get "$1" "$2" | jq -c --arg user "$1" --arg path "$2" '{$user, $path, body: .}'; }

# second_page prints the page that continues after the first element of a list.
second_page() { page "$1" "$2?limit=1&after=$(get "$1" "$2?limit=1" | jq -er '.next | @uri')"; }

# level2_tails makes what the tails of the logs have of level 2, and saves what readers have kept.
level2_tails() {
	demsctl --user VANC0004 waitlist join seminar/VANE120530
	demsctl --user VANC0001 cancel seminar/VANE120530
	demsctl city add VAN "Vancouver BC"
	for node in "${nodes[@]}"; do compgen -G "data/$node/history/*.zst" >/dev/null; done # sealed segments

	install -m 644 cursor "$out"
	demsctl -o json changes --cursor cursor >"$out/changes.ndjson"
	{
		second_page TORM0001 /v1/events
		second_page TORM0001 /v1/events/seminar/TORM100530/bookings
		second_page VANM0001 /v1/events/seminar/VANE120530/waits
	} >"$out/pages.ndjson"
}

gala=play/VAN:gala
shop() { demsctl --user VANS:web "$@"; }
order() { get VANS:web "/v1/customers/VANC:$1/orders/$2"; }
admit() { order "$1" "$2" | jq -er '.order.items[0].tickets[0].code' | demsctl --user VAND:gate check-in $gala; }

# level3_snapshots makes what the snapshots have of level 3: a paid order with a used ticket, and a held order.
level3_snapshots() {
	demsctl city add VAN --zone America/Vancouver
	demsctl settings --monthly-limit 5
	demsctl --user VANM:eve type add play --label Théâtre
	demsctl --user VANM:eve event add $gala --date 2031-02-01 --end-date 2031-02-02 --capacity 30 --paid \
		--seats-per-customer 6 --categories stalls=30,student=5
	shop order put cart-1 $gala/stalls=3 $gala/student=1 --customer VANC:ann
	shop order put cart-2 $gala/stalls=2 --customer VANC:bob --hold-seconds 3600
	admit ann cart-1
}

# level3_tails makes what the tails of the logs have of level 3.
level3_tails() {
	shop order put cart-2 $gala/stalls=2 --customer VANC:bob
	admit bob cart-2
	shop ticket cancel "$(order ann cart-1 | jq -er '.order.items[0].tickets[2].ticket')"
	demsctl --user VANM:eve event add $gala --date 2031-02-02
}

# level3_pages prints the codes that customers have, and what else level 3 lets them read.
level3_pages() {
	page VANS:web /v1/customers/VANC:ann/orders/cart-1
	page VANS:web /v1/customers/VANC:bob/orders/cart-2
	page MTLC0005 /v1/customers/MTLC0005/bookings # booked at level 1
	page VANS:web /v1/events/$gala
	page VANS:web /v1/types
	page VANS:web /v1/settings
}

opera=play/VAN:opera
ticket() { order "$1" "$2" | jq -er ".order.items[0].tickets[$3].ticket"; }
at_opera() { demsctl --user VANM:eve check-in $opera --ticket "$@"; }

# level4_snapshots makes what the snapshots have of level 4: a plan, taken and blocked places, and a guest who is outside.
level4_snapshots() {
	echo '{"rows":[{"row":"A","places":"1-4 | 5-8"}]}' >hall.json
	demsctl --user VANM:eve plan put VAN:hall hall.json
	demsctl --user VANM:eve event add $opera --date 2031-04-01 --seats-per-customer 4 --plan VAN:hall --blocked A/8
	shop order put seats-1 $opera=4 --customer VANC:di
	at_opera "$(ticket di seats-1 0)"
	at_opera "$(ticket di seats-1 0)" --out
}

# level4_tails makes what the tails of the logs have of level 4. Its tickets have the salt of another leader.
level4_tails() {
	shop order put seats-2 $opera --places A/5 --customer VANC:ed
	shop ticket transfer "$(ticket di seats-1 3)" --customer VANC:ed --order seats-2
	shop ticket replace "$(ticket di seats-1 2)"
	at_opera "$(ticket di seats-1 1)"
}

level4_pages() {
	page VANS:web /v1/customers/VANC:di/orders/seats-1
	page VANS:web /v1/customers/VANC:ed/orders/seats-2
	page VANS:web /v1/plans/VAN:hall
	page VANS:web /v1/events/$opera/places
}

ballet=play/VAN:ballet

# meet_bug has the cluster refuse an order of a customer: shared-bug, unless another ID follows. The fault ends with the
# nodes, so later ones have no bug.
meet_bug() {
	for node in "${nodes[@]}"; do demsctl fault "$node" bug; done
	{ shop order put "${2:-shared-bug}" $ballet --customer "VANC:$1" --idempotency-key "bug-$1" --timeout 2m 2>&1 || true; } |
		grep command_failed
}

# level5_snapshots makes what the snapshots have of level 5: a limit, a party that is split, a cart, and a refused command.
level5_snapshots() {
	demsctl --user VANM:eve event add $ballet --date 2031-05-01 --seats-per-customer 4 --plan VAN:hall --capacity 6
	shop order put split-1 $ballet=2 --places A/4,A/5 --customer VANC:gil
	shop order put cart $ballet=2 --places A/7,A/8 --customer VANC:guest --hold-seconds 3600
	meet_bug ivy
}

# level5_tails makes what the tails of the logs have of level 5. Only the nodes' notes say that its last order is refused.
level5_tails() {
	shop ticket reseat "$(ticket gil split-1 0)" A/1
	shop order put taken-1 $ballet=2 --customer VANC:hal --from-order VANC:guest/cart
	meet_bug jo
}

level5_pages() {
	page VANS:web /v1/customers/VANC:gil/orders/split-1
	page VANS:web /v1/customers/VANC:hal/orders/taken-1
	page VANS:web /v1/customers/VANC:jo/bookings
	page VANS:web /v1/events/$ballet/places
}

recital=play/VAN:recital

# draw puts the plan of the recital with a drawing that has a text.
draw() {
	jq -n --arg text "$1" '{rows: [{row: "A", category: "pit", places: "1-2 | 3-4"}], drawing: {
		positions: [[-40, 0], [-20, 0], [20, 0], [40, 0]], shapes: [{kind: "text", at: [0, -30], height: 10, $text}]}}' >drawn.json
	demsctl --user VANM:eve plan put VAN:drawn drawn.json
}

# level6_snapshots makes what the snapshots have of level 6: a drawing, a capacity that follows, and a split party.
level6_snapshots() {
	draw Stage
	demsctl --user VANM:eve event add $recital --date 2031-06-01 --seats-per-customer 4 --plan VAN:drawn
	demsctl --user VANC:kim book $recital --category pit --seats 2 --places A/2,A/3
}

# level6_tails makes what the tails of the logs have of level 6. The nodes end after the hang, and dev starts them again.
level6_tails() {
	meet_bug lou shared-hang
	await all_equal
	draw Scène
	demsctl --user VANM:eve event add $recital --capacity 3
	demsctl --user VANM:eve event add $recital --capacity auto --categories pit=4,standing=2
}

level6_pages() {
	page VANS:web /v1/plans/VAN:drawn
	page VANS:web /v1/events/$recital
	page VANM:eve /v1/events/$recital/bookings
	page VANS:web /v1/customers/VANC:lou/bookings
}

matinee=play/VAN:matinee

# past_event adds an event that is over, and sells Mia an order with a seat there and one at the matinee.
past_event() {
	demsctl --user VANM:eve event add "play/VAN:$1" --date 2021-03-01 --capacity 5
	demsctl --user VANM:eve order put "$1" "play/VAN:$1=1" $matinee=1 --customer VANC:mia
}

archive() { demsctl --user VANM:eve event archive --before 2022-01-01 --to archive --yes; }

# level7_snapshots makes what the snapshots have of level 7: ticket types, and an order that an archive has shortened.
level7_snapshots() {
	demsctl --user VANM:eve event add $matinee --date 2031-07-01 --capacity 9 --seats-per-customer 4 --ticket-types Adult,Child,Élève
	shop order put family $matinee=3 --ticket-types Adult,Élève,Child --customer VANC:ned
	shop order put pair $matinee=2 --ticket-types Adult,Child --customer VANC:oda --hold-seconds 3600
	past_event spring
	archive
}

# level7_tails makes what the tails of the logs have of level 7. It leaves a type that the event no longer lists.
level7_tails() {
	demsctl --user VANM:eve event add $matinee --ticket-types Adult,Child
	shop order put pair $matinee=2 --customer VANC:oda
	past_event summer
	archive
	demsctl settings --close-when-over
}

level7_pages() {
	page VANS:web /v1/events/$matinee
	page VANS:web /v1/customers/VANC:ned/orders/family
	page VANS:web /v1/customers/VANC:oda/orders/pair
	page VANS:web /v1/customers/VANC:mia/orders/spring
	page VANS:web /v1/customers/VANC:mia/orders/summer
}

concert=play/VAN:concert

# level8_snapshots makes what the snapshots have of level 8: closeAtEnd with its offsets, and an order above the limit.
level8_snapshots() {
	demsctl settings --close-at-end
	demsctl --user VANM:eve event add $concert --date 2031-08-01 --start-time 22:00 --end-time 01:00 --capacity 40 --title Études
	demsctl --user VANM:eve order put trip $concert=12 --customer VANC:school --over-limit
}

# level8_tails makes what the tails of the logs have of level 8. The new zone needs new offsets.
level8_tails() {
	demsctl city add OTW --zone America/Halifax
	demsctl --user VANM:eve order put trip $concert=14 --customer VANC:school --over-limit
}

level8_pages() {
	page VANS:web /v1/customers/VANC:school/orders/trip
	page VANS:web /v1/events/$concert
	page VANS:web '/v1/events?q=etudes'
}

# scan_late checks a ticket of the school trip in, as a door does that was offline an hour ago.
scan_late() {
	order school trip | jq ".order.items[0].tickets[$1] | {code, scannedAt: (now - 3600 | todate)}" |
		curl -fsS -H "Authorization: Bearer $(demsd pki token --dir data/pki --user VAND:gate)" --json @- \
			"$DEMS_ENDPOINTS/v1/events/$concert/check-ins"
}

# level9_snapshots makes what the snapshots have of level 9: offlineDoors, and a late scan.
level9_snapshots() {
	demsctl settings --offline-doors
	scan_late 0
}

# Nobody gets mail about an event that is over, so these two are as late as possible.
fair=conference/VAN:fair
picnic=conference/VAN:picnic
manager() { demsctl --user VANM:eve "$@"; }
has_unsent() { get VANM:eve /v1/mail | jq -e ".waiting == $1"; }

# sign_in prints the response with the token for an address. If the address has no account, it gets one for Zoë.
sign_in() {
	jq -n --arg email "$1" '{$email}' | curl -fsS --json @- "$DEMS_ENDPOINTS/v1/sign-ins" >/dev/null
	await grep "^sign-in code for $1: " ready
	jq -n --arg email "$1" --arg code "$(sed -n "s/^sign-in code for $1: //p" ready)" '{$email, $code, name: "Zoë Côté", city: "VAN"}' |
		curl -fsS --json @- "$DEMS_ENDPOINTS/v1/account-tokens"
}

# level10_snapshots makes what the snapshots have of level 10: accounts, a changed and an erased contact, and unsent mail.
level10_snapshots() {
	manager event add $picnic --date 2099-12-02 --capacity 9 --title Picnic
	manager book $picnic --customer VANC:pia # she has no address yet, so she gets no message
	for guest in pia quin rex sam; do manager contact put VANC:$guest --name "${guest^} Côté" --email $guest@example.org --sign-in; done
	for guest in zoe quin sam; do sign_in $guest@example.org >$guest.json; done
	account=$(jq -er .customerID zoe.json)
	manager contact put VANC:pia --name 'Pia Côté-Roy'
	manager contact erase VANC:rex

	rm -r data/mail
	touch data/mail # with a file in place of the directory, every delivery fails
	manager event add $fair --date 2099-12-01 --capacity 9 --title Foire
	for guest in VANC:{pia,quin,rex,sam} "$account"; do manager book $fair --customer "$guest"; done
	manager mail write $fair --text 'Bring a coat.' --yes
	await has_unsent 8 # four bookings and four letters, because Rex gets nothing
}

# level10_tails makes what the tails of the logs have of level 10. It invalidates the tokens of Quin and Sam.
level10_tails() {
	manager contact put VANC:quin --email quin@example.net
	manager contact erase VANC:sam
	manager event remove $picnic --bookings cancel --yes
	manager event add $fair --venue Annex
	manager mail resend $fair --customer "$account"
	await has_unsent 11 # Sam's two are gone; one removal, three changes and one copy are new
}

level10_pages() {
	for guest in VANC:pia VANC:quin "$account"; do page VANM:eve "/v1/customers/$guest/contact"; done
	page VANM:eve /v1/mail/unsent
}

save_account_tokens() {
	jq -er .token zoe.json >data/pki/account.token
	jq -er .token quin.json >data/pki/readdressed-account.token
	jq -er .token sam.json >data/pki/erased-account.token
}

# save_mail has the release deliver its unsent mail, for comparison. The data directories must have been saved before.
save_mail() {
	rm data/mail
	start
	patience=180 await has_unsent 0 # a message about a new venue waits up to two minutes for more edits
	stop
	pack "$out/mail.tar.gz" -C data/mail .
}

# start_log_archive starts the continuous backup, and takes the full backup that it continues.
start_log_archive() {
	demsctl snapshot follow log &
	follower=$!
	await compgen -G 'log/*/*'
	mkdir backups
	demsctl snapshot rotate backups
}

log_is_complete() {
	rm -f recovered.backup
	demsd recover --backups backups --log log --to recovered.backup &&
		demsctl -o json snapshot verify recovered.backup | jq -e ".sequence >= $(jq .sequence "$out/backup.json")"
}

# save_log_archive saves both, as soon as the log reaches the state of cluster.backup.
save_log_archive() {
	await log_is_complete
	kill "$follower"
	wait "$follower" || true
	follower=
	pack "$out/log-archive.tar.gz" backups log
}

# start_postgres runs a server that listens only on a socket in the directory $postgres. It refuses to run as root.
start_postgres() {
	local programs=(/usr/lib/postgresql/*/bin)
	PATH=${programs[-1]}:$PATH
	postgres=$(mktemp -d)
	as_owner=(env -C "$postgres")
	if ((EUID == 0)); then
		chown nobody "$postgres"
		as_owner+=(setpriv --reuid nobody)
	fi

	"${as_owner[@]}" initdb --pgdata data --username shop --encoding UTF8 --locale C --no-sync --auth trust
	"${as_owner[@]}" pg_ctl start --pgdata data --log log --options "-h '' -k $postgres"
	database="host=$postgres user=shop dbname=postgres"
}

stop_postgres() {
	"${as_owner[@]}" pg_ctl stop --pgdata data --mode immediate
	rm -rf "$postgres"
	postgres=
}

# mirror brings a SQLite and a PostgreSQL copy up to date.
mirror() {
	[[ -n $postgres ]] || start_postgres
	for target in sales.db "$database"; do
		DEMS_TOKEN=$(demsd pki token --dir data/pki --user VANS:mirror) DEMS_KEY='' demsmirror "$target"
	done
}

# save_copies saves both copies. They lack the changes that follow, so a later demsmirror has something to continue with.
save_copies() {
	mirror
	gzip -9 <sales.db >"$out/sales.db.gz"
	pg_dump --no-owner --schema dems "$database" | gzip -9 >"$out/sales.sql.gz"
	stop_postgres
}

cd "$work"
mkdir -p "$out" source bin
git -C "$here/../.." archive "$commit" | tar -x -C source
go -C source build -o "$work/bin" ./cmd/...
PATH=$work/bin:$PATH

# A level has one log, which the first release that knows it writes.
if [[ $commit == "$first_of_level" ]]; then
	rm -rf source/test/frozen
	install -D -t source/test/internal/release "$table"
	install -D -t source/test/frozen "$here"/{log,story}_test.go
	for ((later = 2; later <= level; later++)); do cp "$here/story${later}_test.go" source/test/frozen; done
	go -C source test -vet=off -run "^TestLogInBulk\$/^level$level\$" ./test/frozen -args -write "$out/log.txt"
	gzip -9nf "$out/log.txt"
fi

# What the snapshots have. The log before them is dropped. n3 is in its second incarnation.
export DEMSD_ENABLE_FAULTS=true
((level < 10)) || export DEMSD_MAIL=true
export DEMSD_SNAPSHOT_INTERVAL=200ms DEMSD_SNAPSHOT_THRESHOLD=1 DEMSD_TRAILING_LOGS=1
DEMSD_LEVEL=1 start
demsctl --user TORM0001 event add seminar/TORM100530 --capacity 20
demsctl --user OTWM0001 event add conference/OTWA110530 --capacity 2
book MTLC0005 TORC0001 OTWC0003 MTLC0002 TORC0004
demsctl revoke MTLC0666
demsctl cluster replace n3
((level < 2)) || level2_snapshots
((level < 3)) || level3_snapshots
((level < 4)) || level4_snapshots
((level < 5)) || level5_snapshots
((level < 6)) || level6_snapshots
((level < 7)) || level7_snapshots
((level < 8)) || level8_snapshots
((level < 9)) || level9_snapshots
((level < 10)) || level10_snapshots
for node in "${nodes[@]}"; do await has_snapshot "$node"; done
stop
unset DEMSD_SNAPSHOT_INTERVAL DEMSD_SNAPSHOT_THRESHOLD DEMSD_TRAILING_LOGS

# What only the tails of the logs have.
start
((level < 9)) || start_log_archive
[[ ! -x bin/demsmirror ]] || mirror
book OTWC0009 MTLC0007 TORC0008
demsctl --user TORC0001 cancel seminar/TORM100530
demsctl --user MTLC0002 swap --from seminar/TORM100530 --to conference/OTWA110530
demsctl --user MTLC0002 schedule
((level < 3)) || level3_tails
((level < 4)) || level4_tails
((level < 5)) || level5_tails
((level < 6)) || level6_tails
[[ ! -x bin/demsmirror ]] || save_copies
((level < 7)) || level7_tails
((level < 8)) || level8_tails
((level < 9)) || scan_late 1
((level < 10)) || level10_tails
((level < 2)) || level2_tails
((level < 3)) || level3_pages >>"$out/pages.ndjson"
((level < 4)) || level4_pages >>"$out/pages.ndjson"
((level < 5)) || level5_pages >>"$out/pages.ndjson"
((level < 6)) || level6_pages >>"$out/pages.ndjson"
((level < 7)) || level7_pages >>"$out/pages.ndjson"
((level < 8)) || level8_pages >>"$out/pages.ndjson"
((level < 10)) || level10_pages >>"$out/pages.ndjson"
demsctl -o json snapshot save cluster.backup >"$out/backup.json"
install -m 644 cluster.backup "$out"
((level < 9)) || save_log_archive
await all_equal
stop

demsd pki token --dir data/pki --user TORM0001 >data/pki/manager.token
demsd pki token --dir data/pki --user MTLC0005 >data/pki/customer.token
demsd pki token --dir data/pki --operator Alice >data/pki/operator.token
demsd pki token --dir data/pki --auditor backup >data/pki/auditor.token
((level < 10)) || save_account_tokens
date -u +%FT%TZ >"$out/written"

pack "$out/pki.tar.gz" -C data/pki .
pack "$out/folders.tar.gz" -C data --exclude=log dev.json "${nodes[@]}"
((level < 10)) || save_mail
