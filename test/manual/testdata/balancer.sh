# Hidden steps of docs/operating/proxies.md, on the three machines of servers.sh. HAProxy is real, and has the page's configuration.
# The arguments are its addresses for the ports 443 and 80.

balancer=localhost:${1#*:} redirector=$2 config=$SCRATCH/haproxy.cfg
trap 'for machine in "${!ports[@]}"; do lose $machine; done; stop_servers' EXIT

# The balancer starts without the PROXY protocol. It connects from 127.0.0.9, which stands for 10.0.0.9.
translation="s/bind :443/bind $1/; s/bind :80/bind $2/; s/maxconn 50000/maxconn 100/; s/ send-proxy-v2/ source 127.0.0.9/"
for server in 1:first 2:second 3:third; do
	read -r https http _ <<<"${ports[${server#*:}]}"
	translation+="; s/10.0.0.${server%:*}:443/$https/; s/10.0.0.${server%:*}:80/$http/"
	echo DEMSD_ACCESS_LOG=true >>"$SCRATCH/${server#*:}/etc/dems/frontend.conf"
done
sed -n '/^global$/,/^```$/{/```/!p}' "$CHECKOUT/docs/operating/proxies.md" | sed "$translation" |
	sed "/^global$/a\    stats socket $SCRATCH/haproxy.socket expose-fd listeners" >"$config"

# reload_balancer starts a new process, which takes over the ports and tells the previous one to finish.
haproxy_pid=
reload_balancer() {
	PATH=$PATH:/usr/sbin haproxy -db -f "$config" ${haproxy_pid:+-x "$SCRATCH/haproxy.socket" -sf $haproxy_pid} \
		&>>"$SCRATCH/haproxy.out" &
	if [[ $haproxy_pid ]]; then eventually eval '! kill -0 $haproxy_pid'; fi
	haproxy_pid=$!
}

# passes_checks reports whether both health checks of a server have run, and have succeeded.
passes_checks() {
	prints "https,$1,[^"$'\n'"]*,UP,[^"$'\n'"]*,L7OK,.*http,$1,[^"$'\n'"]*,UP,[^"$'\n'"]*,L4OK," \
		command curl --silent --http0.9 --unix-socket "$SCRATCH/haproxy.socket" --request $'show stat\n' http://localhost
}

# visit sends a request through the balancer, from an address of its own.
visit() { curl --silent --show-error --interface 127.0.0.77 --cacert "$SCRATCH/web.crt" "https://$balancer/v1/events" --ipv4; }

# visit_all sends enough requests for each server in the balancer to get one. Unlike demsctl, it does not retry.
visit_all() { for _ in 1 2 3; do visit; done; }

# is_reached reports whether a server has seen the visitor's address.
is_reached() { visit && grep -q 'remote=127.0.0.77:' "$SCRATCH/$1-dems-frontend.out"; }

# switch_over follows the page's steps for one server.
switch_over() {
	sed -i "/server $1 /s/$/ disabled/" "$config"
	reload_balancer

	echo DEMSD_PROXY_PROTOCOL=127.0.0.9 >>"$SCRATCH/$1/etc/dems/frontend.conf"
	ssh "root@$1" systemctl restart dems-frontend
	visit_all

	sed -i "/server $1 /s/disabled/send-proxy-v2/" "$config"
	reload_balancer

	eventually passes_checks "$1"
	eventually is_reached "$1"
	visit_all
}

turn_on_proxy_protocol() {
	local machine token
	reload_balancer
	eventually visit

	token=$(ssh root@first demsctl --user BRSM:maria token)
	start_selling env -u DEMS_CONFIG DEMS_TOKEN="$token" demsctl --endpoint "https://$balancer" --ca-file "$SCRATCH/web.crt"
	for machine in first second third; do switch_over $machine; done
	stop_selling

	for machine in first second third; do # the balancer takes turns, so each server gets one of these requests
		prints 308 command curl --silent --output /dev/null --write-out '%{http_code}' "http://$redirector"
	done
	for machine in first second third; do sells_on $machine; done # these do not go through the balancer
}
