# Stand-ins for the commands of docs/box-office/going-live.md that need root, systemd or the internet.
# The argument is the address that takes the place of port 443. The test moves /etc and /var into $SCRATCH.

https_address=$1
declare -A unit_pids
unset DEMSD_LISTEN DEMS_ENDPOINTS
export USER=root

# The page names a backup by the day, and reads it back later. In this zone it is about noon, so the day stays the same.
export TZ=NOON$((10#$(date -u +%H) - 12))

apt() { mkdir -p "$SCRATCH"/{etc/dems/pki,etc/cron.hourly,var/backups,var/lib}; }

# There is no user dems, so these only look for the files.
chgrp() { ls "${@:2}"; }
chown() { ls "${@:3}"; }
install() { command install "${@:3}"; }

# certbot makes a certificate that the programs trust, and runs its last argument as the hook.
certbot() {
	local RENEWED_LINEAGE=$SCRATCH
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
		-addext subjectAltName=DNS:localhost -keyout "$SCRATCH/privkey.pem" -out "$SCRATCH/fullchain.pem"
	export SSL_CERT_FILE=$SCRATCH/fullchain.pem
	eval "${*: -1}"
}

# run_unit becomes the command of a packaged unit, with its environment.
run_unit() {
	local key value
	set -a
	while IFS='=' read -r key value; do
		case $key in
		Environment) eval "${value//=\//=$SCRATCH/}" ;;
		EnvironmentFile) source <(sed "s/=:443$/=$https_address/" "$SCRATCH$value") ;;
		ExecStart) exec ${value#/usr/bin/} ;;
		esac
	done <"$CHECKOUT/packaging/$1.service"
}

# systemctl stops the units that it names, or else starts them.
systemctl() {
	local unit
	for unit in "${@:2}"; do
		if [[ $1 == stop ]]; then
			kill "${unit_pids[$unit]}"
			wait "${unit_pids[$unit]}"
		elif [[ $unit != --now ]]; then
			run_unit "$unit" &>>"$SCRATCH/$unit.out" &
			unit_pids[$unit]=$!
		fi
	done
}
