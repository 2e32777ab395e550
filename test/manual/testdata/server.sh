# Stand-ins for the parts of docs/box-office/going-live.md that need root, systemd or the internet. $SCRATCH stands for
# the machine, and the arguments for the ports 443, 80 and 7000. TestUnderSystemd runs the page without stand-ins.

# enter FOLDER HTTPS HTTP NODE makes the following commands those of a machine.
enter() {
	export DEMSD_TEST_ROOT=$1 DEMS_CONFIG=$1/etc/dems/demsctl.conf
	web_flags=(--listen "$2" --redirect-listen "$3")
	node_address=$4
}

unset DEMSD_LISTEN DEMS_ENDPOINTS SUDO_USER
enter "$SCRATCH" "$@"
trap 'systemctl stop dems-frontend dems-node' EXIT

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
	-addext subjectAltName=DNS:localhost -keyout "$SCRATCH/web.key" -out "$SCRATCH/web.crt"

apt() {
	local root=$DEMSD_TEST_ROOT conf
	mkdir -p "$root"/{etc/dems/pki,run/systemd/system,run/dems-frontend,usr/bin,usr/share/doc/dems,var/lib}
	for conf in {node,frontend,backup}.conf; do
		if [[ $1 == purge ]]; then
			rm "$root/etc/dems/$conf"
		elif [[ ! -e $root/etc/dems/$conf ]]; then
			cp "$CHECKOUT/packaging/$conf" "$root/etc/dems"
		fi
	done
	ln -sf "$CHECKOUT/examples" "$root/usr/share/doc/dems"
	ln -sf /bin/true "$root/usr/bin/systemd-run"
	install "$CHECKOUT/test/manual/testdata/systemctl.sh" "$root/usr/bin/systemctl"
}

systemctl() { "$DEMSD_TEST_ROOT/usr/bin/systemctl" "$@"; }

# answer_to prints the status that an operator's token gets.
answer_to() {
	command curl --silent --cacert "$SCRATCH/web.crt" --oauth2-bearer "$1" --output /dev/null --write-out '%{http_code}' \
		"https://localhost:${web_flags[1]#*:}/v1/cluster"
}

demsd() {
	case $1 in
	setup)
		command demsd setup --tls-cert "$SCRATCH/web.crt" --tls-key "$SCRATCH/web.key" --ca-file "$SCRATCH/web.crt" \
			"${@:2}" --domain localhost "${web_flags[@]}" --node-listen "$node_address"
		;;
	invite) command demsd invite --address "127.0.0.2:${node_address#*:}" "${@:2}" ;;
	join) command demsd join --address "127.0.0.2:${node_address#*:}" "${web_flags[@]}" "${@:2}" ;;
	*) command demsd "${@/#\/var\/lib/$SCRATCH/var/lib}" ;;
	esac
}
