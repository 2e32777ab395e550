# The setting and the checks for docs/operating/purge.md. The arguments are those of servers.sh.

source "$CHECKOUT/test/manual/testdata/servers.sh" "$@"

# The commands run on the first machine.
enter "$SCRATCH/first" ${ports[first]}
ln -s first/var "$SCRATCH/var"
machine=$SCRATCH/first

as_maria() { demsctl --user BRSM:maria "$@"; }
describe_sales() { as_maria export bookings | sort && as_maria order show seat --customer BRSC:erased; }

# has_text TEXT PATH... searches all bytes, including the free pages of raft.db. Only the history is compressed, and
# TestNamesStayWhereTheyCanBeErased shows that it has no names.
has_text() { grep --recursive --files-with-matches --ignore-case --devices=skip "$@"; }
lacks_text() { [[ -z $(has_text --no-messages "$@") ]]; }

# save_log saves all that GET /v1/snapshot/log serves as the file served.
save_log() {
	curl --silent --cacert "$SCRATCH/web.crt" --oauth2-bearer "$(demsctl token)" --output "$SCRATCH/served" \
		"https://localhost:$(cut -d' ' -f1 <<<"${ports[first]}" | cut -d: -f2)/v1/snapshot/log"
}

# archive_log TEXT runs the continuous backup, which the stand-in for systemctl omits, until it has saved TEXT.
archive_log() {
	local archive=$machine/var/backups/dems-log
	DEMS_CONFIG=$machine/etc/dems/demsctl.conf demsctl snapshot follow "$archive" &
	eventually has_text --no-messages "$1" "$archive"
	kill $!
	wait $! || true
}

# erase_guest erases one of two guests after a restore, and expects her name to remain in every place.
erase_guest() {
	as_maria contact put BRSC:erased --name 'Zoë Qzerased' --email qzerased@example.org
	as_maria contact put BRSC:kept --name 'Ann Qzkept' --email qzkept@example.org
	as_maria order put seat play/BRS:fair --customer BRSC:erased
	demsctl snapshot save "$SCRATCH/earlier.backup"
	demsd restore --in-place --from "$SCRATCH/earlier.backup"
	rm "$SCRATCH/earlier.backup"
	eventually prints 'dems\.before-' demsctl cluster status

	as_maria contact put BRSC:erased --name 'Zoë Qzerased' --email qzerased@example.org # so that the new log has it, too
	systemctl start dems-backup
	as_maria contact erase BRSC:erased
	archive_log Qzerased
	save_log
	for place in "$machine"/var/lib/dems{,.before-*} "$machine/var/backups/dems" "$SCRATCH/served"; do has_text Qzerased "$place"; done
	sales_before=$(describe_sales)
}

# let_two_weeks_pass backdates the erasure, and waits until the name has left the data directory. Renaming the two fields
# makes the node forget the file's checksum, and the continuous backup that has been stopped.
let_two_weeks_pass() {
	systemctl stop dems-node
	sed -i -E 's/("oldest": ?")[0-9]{4}/\12020/; s/"(checksum|archives)"/"former \1"/' "$machine/var/lib/dems/erasure.json"
	systemctl start dems-node
	eventually lacks_text Qzerased "$machine/var/lib/dems"
}

# expect_purged expects the erased name nowhere, and everything else as it was.
expect_purged() {
	diff <(echo "$sales_before") <(describe_sales)
	as_maria contact put BRSC:new --name Qznew
	archive_log Qznew
	save_log

	# The other names show that a search would find the erased one.
	has_text Qznew "$SCRATCH/served"
	has_text Qzkept "$machine/var/lib/dems"
	has_text Qzkept "$machine/var/backups/dems"
	diff /dev/null <(has_text Qzerased "$machine" "$SCRATCH/served" .)
}
