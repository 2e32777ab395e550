# Hidden steps of docs/operating/certificates.md. Real processes cannot be given another clock, so these steps move the
# expiry of the CA instead. TestCAIsRenewedInTheTenthYear moves the clock.

# redate_ca DAYS AUTHORITY writes aged.crt, which is that CA as if it had been created DAYS days less than ten years ago.
redate_ca() (
	cd "$(mktemp -d -p "$SCRATCH")"
	touch index
	printf '%s\n' '[ca]' default_ca=ca database=index new_certs_dir=. rand_serial=yes default_md=default policy=any \
		copy_extensions=copyall '[any]' commonName=optional organizationName=optional >config
	openssl x509 -x509toreq -copy_extensions copyall -in "$2/ca.crt" -key "$2/ca.key" -out request
	openssl ca -batch -notext -config config -selfsign -preserveDN -keyfile "$2/ca.key" -in request -out "$SCRATCH/aged.crt" \
		-startdate "$(date -u -d "10 years ago $1 days" +%Y%m%d%H%M%SZ)" -days "$1"
)

# age_ca DAYS AUTHORITY PKI ROLE:ID... leaves a CA DAYS days, and issues the certificates that servers have by then.
age_ca() {
	local server
	redate_ca "$1" "$(realpath "$2")"
	shift
	install -m 644 "$SCRATCH/aged.crt" "$1/ca.crt"
	install -m 644 "$SCRATCH/aged.crt" "$2/ca.crt"
	for server in "${@:3}"; do
		command demsd pki issue --authority-dir "$1" --dir "$2" --role "${server%:*}" --id "${server#*:}"
	done
}

# expiring_servers_are reports whether the status shows ca_expiring for exactly these servers, and no worse problem.
expiring_servers_are() {
	local status
	status=$(demsctl cluster status --check) &&
		[[ $(sed -n 's/^ *\([a-z0-9]*\): ca_expiring:.*/\1/p' <<<"$status" | xargs) == "$1" ]]
}

# ending_servers_are reports whether the status check fails, and shows certificate_ending for exactly these servers.
ending_servers_are() {
	local status
	! status=$(demsctl cluster status --check) &&
		[[ $(sed -n 's/^ *\([a-z0-9]*\): certificate_ending:.*/\1/p' <<<"$status" | xargs) == "$1" ]]
}

pids() { cat "$SCRATCH"/{first,second,third}/run/dems-{node,frontend}.pid; }

# demsctl_in_turns runs demsctl on another server each time.
turns=(first second third)
demsctl_in_turns() {
	turns=("${turns[@]:1}" "${turns[0]}")
	ssh "root@${turns[0]}" demsctl "$@"
}

reach_tenth_year_on_three() {
	age_ca 90 "$SCRATCH"/first/etc/dems/{authority,pki} node:n1 frontend:fe1
	join_three
	eventually ssh root@first expiring_servers_are "n1 n2 n3 fe1 fe2 fe3"
	refused 'demsd pki renew-ca' ssh root@second demsd pki renew

	# Nobody has heeded that warning, and only a day is left.
	age_ca 1 "$SCRATCH"/first/etc/dems/{authority,pki} node:n1 frontend:fe1
	age_ca 1 "$SCRATCH"/second/etc/dems/{authority,pki} node:n2 frontend:fe2
	age_ca 1 "$SCRATCH"/third/etc/dems/{authority,pki} node:n3 frontend:fe3
	eventually ssh root@first ending_servers_are "n1 n2 n3 fe1 fe2 fe3"

	pids >"$SCRATCH/pids"
	start_selling demsctl_in_turns
	umask 077
}

only_first_is_renewed() {
	eventually ssh root@first ending_servers_are "n2 n3 fe2 fe3"
	prints 644 stat -c %a "$SCRATCH/first/etc/dems/pki/ca.crt" # the servers' user can read it despite the umask
	sells_on first
	sells_on second
}

three_outlive_the_old_ca() {
	local machine
	stop_selling
	sells_on third
	pids | cmp - "$SCRATCH/pids"
	for machine in first second third; do
		openssl verify -attime $(($(date +%s) + 365 * 86400)) -CAfile "$SCRATCH/$machine/etc/dems/pki/ca.crt" \
			"$SCRATCH"/{first,second,third}/etc/dems/pki/{n,fe}?.crt
	done

	# The servers' CA certificates differ now, but they are still one cluster.
	ssh root@first demsd invite | ssh root@second demsd join
	ssh root@third systemctl restart dems-node dems-frontend
	sells_on third
}

# leave_machines ADDRESS undoes servers.sh, so that start_cluster works with its front end at ADDRESS.
leave_machines() {
	local machine
	for machine in first second third; do lose $machine; done
	trap stop_servers EXIT
	unset -f demsd
	unset DEMSD_TEST_ROOT DEMS_CONFIG
	export DEMSD_LISTEN=$1 DEMS_ENDPOINTS=http://$1
}

reach_tenth_year_manually() {
	age_ca 90 dems-pki dems-pki node:n{1,2,3} frontend:fe1
	eventually expiring_servers_are "n1 n2 n3 fe1"
}
