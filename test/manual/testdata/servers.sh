# Stand-ins for the machines of docs/operating/servers.md and server-recovery.md, of which the first has gone live. Each is a
# folder in $SCRATCH, and has three arguments for its ports 443, 80 and 7000. TestUnderSystemd runs the pages on machines with real systemd.

declare -A ports=([first]="${*:1:3}" [second]="${*:4:3}" [third]="${*:7:3}" [fourth]="${*:10:3}")
source "$CHECKOUT/test/manual/testdata/server.sh" ${ports[first]}

ssh() (
	enter "$SCRATCH/${1#root@}" ${ports[${1#root@}]}
	"${@:2}"
)

lose() { ssh "root@$1" systemctl kill dems-frontend dems-node; }

# refused CAUSE COMMAND... expects a command to fail, and to name the cause.
refused() {
	if "${@:2}" 2>said; then return 1; fi
	cat said
	grep -q -e "$1" said
}

# sells_on sells a seat on a machine, and expects all earlier ones to be there.
sold=0
sells_on() {
	eventually ssh "root@$1" all_healthy
	sold=$((sold + 1))
	ssh "root@$1" demsctl --user BRSM:maria order put seat play/BRS:fair --customer BRSC:$sold
	for customer in $(seq $sold); do
		prints BRS:fair ssh "root@$1" demsctl --user BRSC:$customer schedule
	done
}

# start_selling DEMSCTL... sells seats in the background with that command, until stop_selling. No sale may fail.
start_selling() {
	ssh root@first demsctl --user BRSM:maria event add play/BRS:gala --date 2031-08-01 --capacity 10000
	(
		trap - EXIT
		for ((guest = 1; ; guest++)); do
			"$@" --user BRSM:maria order put seat play/BRS:gala --customer BRSC:guest$guest
			if [[ -e $SCRATCH/sold-enough ]]; then exit; fi
			sleep 0.1
		done
	) &>"$SCRATCH/seller.out" &
	seller=$!
}

stop_selling() {
	touch "$SCRATCH/sold-enough"
	wait "$seller"
}

# join_three is for the pages that begin with three servers.
join_three() {
	ssh root@first demsd invite | ssh root@second demsd join
	ssh root@first demsd invite | ssh root@third demsd join
	sells_on third
}

for machine in "${!ports[@]}"; do ssh "root@$machine" apt install; done
trap 'for machine in "${!ports[@]}"; do lose $machine; done' EXIT

ssh root@first demsd setup --city BRS=Bristol --zone Europe/London
ssh root@first demsctl --user BRSM:maria type add play
ssh root@first demsctl --user BRSM:maria event add play/BRS:fair --date 2031-07-01 --capacity 1000
sells_on first
