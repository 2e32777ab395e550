# Stand-ins for docs/operating/monitoring.md, on the three machines of servers.sh. Prometheus is real. The arguments are its
# address and those of the nodes' metrics.

prometheus_address=$1
mkdir -p "$SCRATCH/etc/prometheus"
trap 'for machine in "${!ports[@]}"; do lose $machine; done; stop_servers' EXIT

# The servers' certificate is for localhost, and not for 127.0.0.1. So scraping fails without server_name, as it does for a reader.
translation=(
	-e "s/10.0.0.1:443/${ports[first]%% *}/; s/10.0.0.2:443/${ports[second]%% *}/; s/10.0.0.3:443/${ports[third]%% *}/"
	-e "s/10.0.0.1:9101/$2/; s/10.0.0.2:9101/$3/; s/10.0.0.3:9101/$4/"
	-e "s/server_name: tickets.example.org/server_name: localhost/; s| /etc/| $SCRATCH/etc/|; s|\[/etc/|[$SCRATCH/etc/|"
	-e "s/_interval: 15s/_interval: 2s/"
)

curl() {
	local first=${ports[first]%% *}
	command curl --fail --cacert "$SCRATCH/web.crt" "${@/tickets.example.org/localhost:${first#*:}}"
}

tee() { sed "${translation[@]}" | command tee "${@/#$SCRATCH/$DEMSD_TEST_ROOT}"; }

chgrp() { test -s "$2"; }

# scp copies the file that the package installs at that path.
scp() { cp "$CHECKOUT/$(sed -n "s|.*{src: \([^,]*\), dst: ${1#*:},.*|\1|p" "$CHECKOUT/packaging/nfpm.yaml")" "$2"; }

systemctl() {
	if [[ $* != "restart prometheus" ]]; then
		"$DEMSD_TEST_ROOT/usr/bin/systemctl" "$@"
		return
	fi
	SSL_CERT_FILE=$SCRATCH/web.crt prometheus --config.file "$SCRATCH/etc/prometheus/prometheus.yml" \
		--storage.tsdb.path "$SCRATCH/tsdb" --web.listen-address "$prometheus_address" &>"$SCRATCH/prometheus.out" &
}

repeat_on() {
	eventually ssh root@first all_healthy
	echo "DEMSD_METRICS_LISTEN=$2:9101" | ssh "root@$1" tee -a "$SCRATCH/etc/dems/node.conf"
	ssh "root@$1" systemctl restart dems-node
}

write_prometheus_config() {
	sed -n '/^ *```yaml$/,/^ *```$/{/```/d; s/^   //p}' "$CHECKOUT/docs/operating/monitoring.md" |
		sed "${translation[@]}" >"$SCRATCH/etc/prometheus/prometheus.yml"
}

query_finds() { prints '=>' promtool query instant "http://$prometheus_address" "$1"; }

# Alerts count from the moment that they are pending. packaging/alerts_test.yml checks when they fire.
alerts_follow_the_servers() {
	eventually query_finds 'sum(dems_frontend_node_healthy) == 9 and count(dems_build_info) == 6
		and on () absent(ALERTS{severity="critical"})'
	for machine in first second third; do lose $machine; done
	eventually query_finds 'count(ALERTS{alertname="DemsMostServersDown", severity="critical"}) == 2'
}

# The cluster had two servers a moment ago, and that alarm would stay raised for another minute.
for machine in first second; do ssh root@$machine systemctl restart dems-frontend; done
eventually curl --silent https://tickets.example.org/healthz/all
eventually curl --silent https://tickets.example.org/readyz
