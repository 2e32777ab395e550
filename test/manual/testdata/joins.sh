exec &>"$SCRATCH/joins.out"
invite() { ssh root@first demsd invite "$@"; }
again() { ssh "root@$1" demsd setup --city BRS=Bristol --zone Europe/London "${@:2}"; }

# Wrong addresses and invitations leave the first server selling, and the second one empty.
refused 'not set up' ssh root@second demsd invite
refused 'does not reach this server' invite --address 127.0.0.1:7009
invite >invitation
head -c 500 invitation | refused 'is incomplete' ssh root@second demsd join
test ! -e "$SCRATCH/second/etc/dems/authority"
sells_on first

# A newcomer that is lost may have a vote already, so going alone leaves it behind.
ssh root@first demsctl cluster add n2 127.0.0.1:7009 --wait=false
prints 'now runs on its own' ssh root@first demsd go-alone --others-stopped
prints 'already runs on its own' ssh root@first demsd go-alone --others-stopped
sells_on first
invite >invitation

# A machine with another cluster's data sells on.
again third
refused 'data of another cluster' ssh root@third demsd join <invitation
ssh root@third demsctl city list

# The next join withdraws one whose node never came. Of two at once, one may have to be repeated.
ssh root@first demsctl cluster add n2 127.0.0.1:7009 --wait=false
ssh root@second demsd join <invitation &
ssh root@third demsd join --set-aside <invitation || true
wait $! || true
for machine in second third; do ssh root@$machine demsd join --set-aside <invitation; done
prints 'already a member.*Servers: 3' ssh root@second demsd join <invitation
ls "$SCRATCH"/third/var/lib/dems.before-*/raft.db "$SCRATCH"/third/etc/dems/authority.before-*/ca.key
sells_on third

# A member keeps to its cluster.
prints 'Also run demsd setup .* --site-name Other' again second --site-name Other
ssh root@first demsctl snapshot save last.backup
refused 'run this command again with --others-stopped' ssh root@first demsd restore --in-place --from last.backup
refused 'is still running' ssh root@first demsd restore --in-place --from last.backup --others-stopped
refused 'is still running' ssh root@first demsd go-alone --others-stopped
refused 'one of several' again first --new-keys

# The founder loses its folder while all are down. Its front end sells without it, until it is replaced.
for machine in first second third; do lose $machine; done
mv "$SCRATCH/first/var/lib/dems" lost
refused 'cluster replace n1' again first
ssh root@first systemctl start dems-node dems-frontend
eventually grep -q 'waiting for peers' "$SCRATCH/first-dems-node.out"
ssh root@first systemctl stop dems-node
for machine in second third; do ssh root@$machine systemctl start dems-node dems-frontend; done
eventually ssh root@first demsctl cluster replace n1 --wait=false
ssh root@first systemctl start dems-node
sells_on first

# A server that was given up returns. The others turn it away, which shows that they run.
lose first
eventually ssh root@second demsctl revoke node/n1
refused 'does not accept this one' ssh root@first demsd go-alone --others-stopped

# No key is in a log, or in a file that others can read.
if grep -e 'PRIVATE KEY' -e "$(sed -n 3p invitation)" -e "$(sed -n 2p "$SCRATCH/web.key")" "$SCRATCH"/*.out >found; then false; fi
test -z "$(find "$SCRATCH"/{first,second,third} -type f -perm /o=r -exec grep -l 'PRIVATE KEY' {} +)"
