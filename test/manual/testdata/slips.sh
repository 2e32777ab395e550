exec &>"$SCRATCH/slips.out"
again() { demsd setup --city BRS=Bristol --zone Europe/London "$@"; }
machine() { find /etc/dems -type f -exec sha256sum {} + | sort && ls -i /var/lib; }

# refused CAUSE COMMAND... expects a command to fail, to name the cause, and to change nothing.
refused() {
	local before
	before=$(machine)
	if "${@:2}" 2>said; then return 1; fi
	cat said
	grep -q "$1" said
	diff <(echo "$before") <(machine)
}

# A repetition keeps files and settings.
echo DEMSD_DEADLINE=9s >>/etc/dems/frontend.conf
prints 'Close when over: yes' demsctl settings
demsctl settings --monthly-limit 3
demsctl settings --close-when-over=false
machine >before
prints 'The zone stays "Europe/London"' again --zone Europe/Paris
prints "city add BRS 'Bad Tölz'" again --city 'BRS=Bad Tölz'
prints 'DEMSD_SITE_NAME=Other' again --site-name Other --dry-run
diff before <(machine)
prints 'limit: 3' demsctl settings
prints 'Close when over: no' demsctl settings
demsctl snapshot save chosen.backup
refused 'set up for BRS=Bristol' again --city BRX=Bristol
refused 'first run systemctl stop' command demsd setup --city BRS=Bristol --zone UTC --domain mistyped.invalid

# A restore that fails leaves the later sale.
demsctl --user BRSM:maria contact put BRSC:1 --name 'Erica Erased'
demsctl snapshot save contact.backup
demsctl --user BRSM:maria order put later play/BRS:hamlet/stalls --customer BRSC:2
head -c -1 practice.backup >cut.backup
refused 'no such file' demsd restore --in-place --from mistyped.backup
refused 'truncated' demsd restore --in-place --from cut.backup
echo DEMSD_LOG_LEVEL=wrong >>/etc/dems/node.conf
refused 'dems-node is not serving requests' demsd restore --in-place --from practice.backup
sed -i /=wrong/d /etc/dems/node.conf
eventually again
prints later demsctl --user BRSC:2 schedule -o json

# One that succeeds keeps the later revocation and erasure, and names a way back that works.
demsctl --user BRSM:maria contact erase BRSC:1
door=$(demsctl token --user BRSD:front)
demsctl revoke BRSD:front
demsd restore --in-place --from contact.backup | tee restored
grep -q 'later revocations: 1; later erasures: 1' restored
prints 401 answer_to "$door"
if grep -r 'Erica Erased' /var/lib/dems; then false; fi
grep -q 'BRS=Bristol. Events: 1.' restored
grep -rq later /var/lib/dems.before-*/logs
if prints later demsctl --user BRSC:2 schedule -o json; then false; fi
eval "$(grep 'demsd recover' restored)"
prints later demsctl --user BRSC:2 schedule -o json

# A purge of the package loses no sale, and no link.
token=$(demsctl token)
systemctl stop dems-frontend dems-node
apt purge
apt install
prints 'is using its previous data and keys again' again
prints 200 answer_to "$token"
prints later demsctl --user BRSC:2 schedule -o json

# certbot's renewals reach the front end.
live=/etc/letsencrypt/live/localhost
mkdir -p $live
cp "$SCRATCH"/web.{crt,key} $live
again --tls-cert $live/web.crt --tls-key $live/web.key
echo >>$live/web.crt
/etc/letsencrypt/renewal-hooks/deploy/dems
cmp $live/web.crt "$(sed -n s/^DEMSD_TLS_CERT=//p /etc/dems/frontend.conf)"

# The erasure also outlasts the restore of a backup that is older than the contact.
demsd restore --in-place --from chosen.backup
prints 'later erasures: 1' demsd restore --in-place --from contact.backup
if grep -r 'Erica Erased' /var/lib/dems; then false; fi

# A restore names the folders of two that were killed, before and after their exchange.
mkdir /var/lib/dems.restore-1
mv "$(ls -d /var/lib/dems.before-* | head -1)" /var/lib/dems.restore-2
prints 'restore-1 is left over from an interrupted.*restore-2 contains the data' demsd restore --in-place --from practice.backup

# Backups and restores need no valid certificate.
sed -i /^DEMS_CA_FILE/d /etc/dems/demsctl.conf
systemctl start dems-backup
empty=$(ls /var/backups/dems/* | head -1)
refused 'this backup is empty' demsd restore --in-place --from "$empty"
prints 'Events: 0' demsd restore --in-place --from "$empty" --allow-empty

# A server without its data opens no empty box office, unless it is told to. Then it may have another city.
systemctl stop dems-frontend dems-node
mv /var/lib/dems trial
systemctl start dems-node
eventually grep -q 'mount its disk' "$SCRATCH/dems-node.out"
refused 'add --start-over' again
again --start-over
systemctl stop dems-frontend dems-node
mv /var/lib/dems second-trial
prints 'add-types --ids own' demsd setup --city PAR=Paris --zone Europe/Paris --city BER=Berlin --zone Europe/Berlin
prints Europe/Berlin demsctl city list
prints Europe/Paris demsctl city list
prints 'limit: none' demsctl settings
prints 'Close when over: yes' demsctl settings

# It takes the backup of another cluster, with its settings.
prints 'the data from BRS=Bristol' demsd restore --in-place --from chosen.backup
again
prints 'Close when over: no' demsctl settings

# Both commands leave a member of a cluster alone.
sed -i 's/^DEMSD_PEERS=.*/&,n2=127.0.0.1:7002/' /etc/dems/node.conf
refused 'nodes other than' again
refused 'one of several' demsd restore --in-place --from practice.backup
