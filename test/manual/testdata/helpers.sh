# The setting in which the examples of a page run, and functions for their hidden steps.
# The test replaces the ports here as it does in the page.

set -eE -o pipefail
exec &>"$SCRATCH/begin.out"
trap report_failure ERR
trap stop_servers EXIT

# The programs' default addresses must get free ports, too.
export DEMSD_LISTEN=127.0.0.1:8080 DEMS_ENDPOINTS=http://127.0.0.1:8080
export DEMS_LOG_DIR=$SCRATCH/user-logs no_proxy=127.0.0.1,localhost${no_proxy:+,$no_proxy}
# A machine that stalls must not fail an example.
export DEMSCTL_TIMEOUT=1m

# report_failure names the line of the page, also for a failure within a function.
report_failure() {
	echo "line ${BASH_LINENO[-2]} failed: $BASH_COMMAND" >>"$SCRATCH/status.out"
}

# curl fails on an HTTP error, so that a missing token is noticed. It refuses two such options.
curl() {
	if [[ " $*" =~ \ (-[a-zA-Z]*f|--fail) ]]; then
		command curl "$@"
	else
		command curl --fail-with-body "$@"
	fi
}

# eventually repeats a command until it succeeds, for at most a minute.
eventually() {
	local deadline=$((SECONDS + 60))
	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 0.1
	done
}

# prints reports whether the output of a command matches a pattern: prints PATTERN COMMAND...
prints() {
	local output
	output=$("${@:2}") && [[ $output =~ $1 ]]
}

all_healthy() {
	local states
	states=$(demsctl cluster status -o json | grep -oE '"state": ?"[a-z]+"') && ! grep -qv '"healthy"' <<<"$states"
}

# await_healthy waits until the front end is ready and shows every node healthy.
await_healthy() {
	demsd health frontend --listen 127.0.0.1:8080 --wait 1m
	eventually all_healthy
}

# start_cluster starts the cluster of docs/operating/deploy.md. Its arguments are more flags for n1.
start_cluster() {
	local peers=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003

	demsd pki all --dir dems-pki --nodes n1,n2,n3 --frontends fe1
	demsd node --id n1 --data-dir data/n1 --listen 127.0.0.1:7001 --peers $peers "$@" &
	demsd node --id n2 --data-dir data/n2 --listen 127.0.0.1:7002 --peers $peers &
	demsd node --id n3 --data-dir data/n3 --listen 127.0.0.1:7003 --peers $peers &
	demsd frontend --id fe1 --listen 127.0.0.1:8080 --nodes 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 &

	DEMS_TOKEN=$(demsd pki token --dir dems-pki --operator alice)
	export DEMS_TOKEN
	echo "Authorization: Bearer $DEMS_TOKEN" >header
	await_healthy
}

# start_dev starts a development cluster in dems-data. Its arguments are more flags.
start_dev() {
	demsd dev "$@" >"$SCRATCH/dev.out" &
	eventually grep -qs '^ready: ' "$SCRATCH/dev.out"
}

# stop_servers ends everything that the page has started in the background.
stop_servers() {
	local pid
	for pid in $(jobs -p); do
		kill "$pid" 2>/dev/null || true # it may have ended already
	done
	wait
}

# run_go compiles the program on its standard input against the checkout, and runs it.
run_go() {
	cat >"$SCRATCH/example.go"
	go build -C "$CHECKOUT" -o "$SCRATCH/example" "$SCRATCH/example.go"
	"$SCRATCH/example"
}
