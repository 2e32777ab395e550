# The setting and the checks for docs/operating/rolled-back-server.md. The arguments are those of server.sh.
# If they are set, rolled_back is the directory that is rolled back in place of the whole disk, and stays_stopped keeps
# DEMS from starting afterwards. Without rolled_back, the copies are out of reach, so DEMS sells a seat after the rollback.

source "$CHECKOUT/test/manual/testdata/vault.sh" "$@"

has_alarm() { prints rolled_back demsctl cluster status -o json; }
start_dems() { systemctl start dems-node dems-frontend && eventually all_healthy; }

# After a rollback, the continuous backup saves the log from index 1 again.
has_copied_second_history() { (($(find "$vault/dems-log" -name '[!.]*-000000000001-*' | wc -l) > 1)); }

# choose_history takes the history with the most tickets from the list in the error.
choose_history() {
	if demsd recover --backups copies/dems --log copies/dems-log --to latest.backup 2>histories; then return 1; fi
	cat histories
	history=$(grep -e '^ *--history' histories | sort --numeric-sort --key 3 | awk 'END { print $2 }')
}

expect_sales_are_back() {
	diff <(echo "$sales_before") <(as_maria export bookings | sort)
	grep -oE '[A-Z0-9]{26}' "$SCRATCH/ticket-lost2" | prints ADMIT demsctl --user BRSD:front check-in play/BRS:fair
	if has_alarm; then return 1; fi
	[[ -v stays_stopped || -v rolled_back ]] || grep --recursive BRSC:stray "$SCRATCH"/var/lib/dems.before-*/logs
}

disk=$SCRATCH/${rolled_back:-var}
systemctl stop dems-frontend dems-node
cp -a "$disk" "$SCRATCH/disk-snapshot"
start_dems
sell lost1
systemctl start dems-backup
sell lost2
sales_before=$(as_maria export bookings | sort)

systemctl stop dems-frontend dems-node
rm -r "$disk"
mv "$SCRATCH/disk-snapshot" "$disk"
if [[ -v rolled_back ]]; then
	systemctl start dems-node dems-frontend
	eventually has_alarm
	if as_maria --timeout 2s order put seat play/BRS:fair --customer BRSC:stray; then false; fi
	grep -oE '[A-Z0-9]{26}' "$SCRATCH/ticket-early" | prints ADMIT demsctl --user BRSD:front check-in play/BRS:fair
	follow has_copied_second_history
	test -e "$SCRATCH/var/lib/dems-backup/succeeded.rolled-back"
	systemctl start dems-backup
elif [[ ! -v stays_stopped ]]; then
	start_dems
	sell stray
	systemctl start dems-backup
fi
