# The setting and the checks for docs/operating/purge.md. The arguments are those of servers.sh.

source "$CHECKOUT/test/manual/testdata/servers.sh" "$@"

# Commands without ssh run on the first machine.
enter "$SCRATCH/first" ${ports[first]}
ln -s first/var "$SCRATCH/var"

# ssh also takes a whole command line, whose paths are those of its machine.
ssh() (
	enter "$SCRATCH/${1#root@}" ${ports[${1#root@}]}
	if [[ $2 == *' '* ]]; then eval "${2//"$SCRATCH"/$DEMSD_TEST_ROOT}"; else "${@:2}"; fi
)

as_maria() { demsctl --user BRSM:maria "$@"; }
describe_sales() { as_maria export bookings | sort && as_maria order show seat --customer BRSC:erased; }

# has_text TEXT PATH... searches all bytes, including the free pages of raft.db. Only the history is compressed, and
# TestNamesStayWhereTheyCanBeErased shows that it has no names.
has_text() { grep --recursive --files-with-matches --ignore-case --devices=skip "$@"; }

# save_log MACHINE saves all that GET /v1/snapshot/log serves as the file served.
save_log() {
	curl --silent --cacert "$SCRATCH/web.crt" --oauth2-bearer "$operator" --output "$SCRATCH/served" \
		"https://localhost:$(cut -d' ' -f1 <<<"${ports[$1]}" | cut -d: -f2)/v1/snapshot/log"
}

# archive_log MACHINE TEXT runs the continuous backup, which the stand-in for systemctl omits, until it has saved TEXT.
archive_log() {
	local archive=$SCRATCH/$1/var/backups/dems-log
	DEMS_CONFIG=$SCRATCH/$1/etc/dems/demsctl.conf demsctl snapshot follow "$archive" &
	eventually has_text --no-messages "$2" "$archive"
	kill $!
	wait $! || true
}

# erase_guest MACHINE... erases one of two guests, and expects her name to remain on each machine.
erase_guest() {
	operator=$(demsctl token)
	as_maria contact put BRSC:erased --name 'Zoë Qzerased' --email qzerased@example.org
	as_maria contact put BRSC:kept --name 'Ann Qzkept' --email qzkept@example.org
	as_maria order put seat play/BRS:fair --customer BRSC:erased | tee "$SCRATCH/ticket"
	for machine; do ssh "root@$machine" systemctl start dems-backup; done
	if (($# > 1)); then demsctl cluster replace n3; fi # this leaves the name in replaced/ and in a Raft snapshot
	as_maria contact erase BRSC:erased

	for machine; do
		archive_log "$machine" Qzerased
		has_text Qzerased "$SCRATCH/$machine/var/lib/dems"
		has_text Qzerased "$SCRATCH/$machine/var/backups/dems"
		save_log "$machine"
		has_text Qzerased "$SCRATCH/served"
	done
	sells_on first # no backup has this sale
	sales_before=$(describe_sales)
}

# expect_purged MACHINE... expects the erased name nowhere, and everything else as it was.
expect_purged() {
	diff <(echo "$sales_before") <(describe_sales)
	grep -oE '[A-Z0-9]{26}' "$SCRATCH/ticket" | prints ADMIT demsctl --user BRSD:front check-in play/BRS:fair
	prints BRSC:erased demsctl log BRS
	as_maria contact put BRSC:new --name Qznew

	for machine; do
		sells_on "$machine"
		archive_log "$machine" Qznew
		save_log "$machine" # with a token from before the purge
		# The other names show that a search would find the erased one.
		has_text Qznew "$SCRATCH/served"
		has_text Qzkept "$SCRATCH/$machine/var/lib/dems"
		has_text Qzkept "$SCRATCH/$machine/var/backups/dems"
		diff /dev/null <(has_text Qzerased "$SCRATCH/$machine" "$SCRATCH/served" .)
	done
}
