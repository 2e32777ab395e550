# The setting and the checks for "Bring back a removed event" in docs/operating/disaster-recovery.md. The arguments are
# those of server.sh.

source "$CHECKOUT/test/manual/testdata/server.sh" "$@"
trap 'stop_servers; systemctl stop dems-frontend dems-node' EXIT
apt install
demsd setup --city BRS=Bristol --zone Europe/London
demsctl snapshot follow "$SCRATCH/var/backups/dems-log" --stamp "$SCRATCH/stamp" &>"$SCRATCH/follow.out" &
eventually test -e "$SCRATCH/stamp.log"
systemctl start dems-backup

as_maria() { demsctl --user BRSM:maria "$@"; }
describe_hamlet() { as_maria export events play/BRS:hamlet && as_maria export bookings play/BRS:hamlet | sort; }
scan() { grep -oE '[A-Z0-9]{26}' | demsctl --user BRSD:front check-in "$1"; }

# No backup has any of this. The removal cancels the subscriber's ticket, and moves the others to the next night.
as_maria type add play
as_maria plan put BRS:main "$CHECKOUT/examples/harbour-hall.csv"
as_maria shell <<'END'
event add play/BRS:hamlet --title Hamlet --date 2081-06-14 --plan BRS:main --seats-per-customer 4 --ticket-types Adult,Child
event add play/BRS:next --title Hamlet --date 2081-06-15 --plan BRS:main --seats-per-customer 4 --ticket-types Adult,Child
order put family --customer BRSC:ann play/BRS:hamlet/stalls@Stalls/C/3,Stalls/C/4 --ticket-types Adult,Child
order put season --customer BRSC:subscriber play/BRS:hamlet/stalls play/BRS:next/stalls --ticket-types Adult
order put class --customer BRSC:school play/BRS:hamlet/balcony=6 --over-limit
book play/BRS:hamlet --category stalls --customer BRSC:bob
END
hamlet_before=$(describe_hamlet)
old_tickets=$(as_maria order show family --customer BRSC:ann)
kept_tickets=$(as_maria order show season --customer BRSC:subscriber | grep BRS:next)
prints 'rebooked.*cancelled' as_maria event remove play/BRS:hamlet
kept_tickets+=$(as_maria order put later --customer BRSC:late play/BRS:next/stalls)

touch "$SCRATCH/removed"
eventually test "$SCRATCH/stamp.log" -nt "$SCRATCH/removed"

expect_event_is_back() {
	grep 'Stalls/C/3,Stalls/C/4.*Adult, Child' <<<"$hamlet_before"
	diff <(echo "$hamlet_before") <(describe_hamlet)
	prints 'ADMIT.*Adult.*ADMIT.*Child' scan play/BRS:hamlet < <(as_maria order show family --customer BRSC:ann)
	for event in hamlet next; do
		test "$(scan play/BRS:$event <<<"$old_tickets" | grep -c REFUSE)" = 2
	done

	# The next night has exactly its own guests, including the one who booked after the removal.
	prints 'booked 2,' as_maria event show play/BRS:next
	prints 'ADMIT.*ADMIT' scan play/BRS:next <<<"$kept_tickets"

	# The copy is still running.
	test "$(demsctl cluster status -o json | grep -c two_clusters)" = 0
}
