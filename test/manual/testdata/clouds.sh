exec &>"$SCRATCH/clouds.out"
join() { ssh "root@$1" demsd invite | ssh "root@$2" demsd join "${@:3}"; }
start() { ssh "root@$1" systemctl start dems-node dems-frontend; }
shows() { prints "$2" ssh "root@$1" demsctl cluster status -o json; }
sell_apart() { eventually ssh "root@$1" demsctl --user BRSM:maria order put apart play/BRS:fair --customer BRSC:apart; }
port_of() { echo "${ports[$1]##*:}"; }

# snapshot MACHINE NAME copies a machine's disk. put_back NAME MACHINE gives it to a machine, with that one's ports.
snapshot() { lose "$1" && cp -a "$SCRATCH/$1" "$SCRATCH/$2" && echo "$1" >"$SCRATCH/$2/origin" && start "$1"; }
put_back() {
	local origin=$(<"$SCRATCH/$1/origin") i
	local from=(${ports[$origin]}) to=(${ports[$2]})
	lose "$2"
	rm -r "${SCRATCH:?}/$2"
	cp -a "$SCRATCH/$1" "$SCRATCH/$2"
	for i in 0 1 2; do
		sed -i "s#$SCRATCH/$origin/#$SCRATCH/$2/#; /^DEMSD_PEERS/!s/:${from[i]#*:}/:${to[i]#*:}/" "$SCRATCH/$2/etc/dems/"*.conf
	done
}

# A clone of the first server is refused, and then joins as a new one.
snapshot first sole
put_back sole second
refused 'copy of the server of n1' join first second
grep -q 'not selling seats independently' said
prints 'n2 is a voting member.*sold independently.*dems.before-' join first second --set-aside
cp -a "$SCRATCH/third" "$SCRATCH/blank" && echo third >"$SCRATCH/blank/origin"
join first third
sells_on second

# A member is confirmed, also while its node is stopped. A clone of it is not, and the hints suit a user with sudo.
prints 'already a member' join second first
snapshot third member
lose third
prints 'already a member' join first third
put_back member fourth
SUDO_USER=maria refused 'copy of the server of n3' join first fourth
grep -q 'run sudo demsd invite and sudo demsd join again' said

# The first server goes back to before the joins. Its invitation takes no server away from the true cluster. That one
# is off meanwhile: once it reaches the opened node, that stops serving, and invite fails instead of join.
lose second
lose third
put_back sole first
start first
for flag in --set-aside=false --set-aside; do
	SUDO_USER=maria refused 'inviting server was rolled back.*n2 n3' join first second $flag
	grep -q 'sudo demsd invite here, piped into sudo demsd join --set-aside there' said
	if grep 'systemctl disable' said; then false; fi
done

# It goes back once more, and sells alone.
put_back sole first
start second &
start third
wait $!
start first
sell_apart first
sold_alone() { grep -vxFf "$SCRATCH/second/var/lib/dems/logs/BRS.log" "$SCRATCH/first/var/lib/dems/logs/BRS.log"; }
eventually prints BRSC:apart sold_alone
test "$(sold_alone | wc -l)" = 1
refused 'was rolled back to before' join second first
grep -q 'is selling seats independently of' said

prints 'remove n1.*n4 is a voting member.*Servers: 3' join second first --set-aside
grep -q BRSC:apart "$SCRATCH"/first/var/lib/dems.before-*/logs/BRS.log
sells_on first
prints 'frontend/fe1.*node/n1|node/n1.*frontend/fe1' ssh root@first demsctl revocations

# The third goes back to before its own join. It leads until then, so join meets an election.
eventually ssh root@third demsctl cluster transfer n3
put_back blank third
refused 'has the address of n3' join first third
prints 'remove n3.*n5 is a voting member' join first third --set-aside
prints frontend/fe3 ssh root@first demsctl revocations

# A server gets a new address, and keeps it when it goes alone.
refused 'no node of this version responds' ssh root@first demsd move 127.0.0.1:7009
lose second
sed -i '/^DEMSD_PEERS/!s/127.0.0.2/127.0.0.3/' "$SCRATCH/second/etc/dems/"{node,frontend}.conf
start second
prints 'n2 is at 127.0.0.3' ssh root@first demsd move "127.0.0.3:$(port_of second)"
eventually grep -q 127.0.0.3 "$SCRATCH/second/etc/dems/members/members.json"
lose first
lose third
refused 'First remove all other servers from DNS' ssh root@second demsd go-alone
ssh root@second demsd go-alone --others-stopped
eventually shows second 'address": ?"127.0.0.3'

# The two that were given up return, although they are revoked.
ssh root@second demsctl revoke node/n5
ssh root@second demsctl revoke node/n4
start first
start third
sell_apart third
for machine in first second third; do
	eventually shows $machine "two_clusters.*The servers at [^ ]*:($(port_of first)|$(port_of third)) and [^ ]* were given up"
done
lose first
refused 'data of another cluster' join second third
join second third --set-aside
join second first --set-aside
sells_on third
eventually eval 'ssh root@second demsctl cluster status -o json >status && ! grep two_clusters status'
