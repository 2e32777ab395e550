# Stand-ins for the parts of docs/box-office/going-live.md that need root, systemd or the internet. $SCRATCH stands for
# the machine, and the arguments for the ports 443, 80 and 7000. TestUnderSystemd runs the page without stand-ins.

unset DEMSD_LISTEN DEMS_ENDPOINTS
export DEMSD_TEST_ROOT=$SCRATCH DEMS_CONFIG=$SCRATCH/etc/dems/demsctl.conf
setup_flags=(--domain localhost --listen "$1" --redirect-listen "$2" --node-listen "$3"
	--tls-cert "$SCRATCH/web.crt" --tls-key "$SCRATCH/web.key" --ca-file "$SCRATCH/web.crt")

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
	-addext subjectAltName=DNS:localhost -keyout "$SCRATCH/web.key" -out "$SCRATCH/web.crt"

apt() {
	mkdir -p "$SCRATCH"/{etc/dems/pki,run/systemd/system,run/dems-frontend,usr/bin,usr/share/doc/dems,var/lib}
	cp "$CHECKOUT"/packaging/{node,frontend,backup}.conf "$SCRATCH/etc/dems"
	ln -s "$CHECKOUT/examples" "$SCRATCH/usr/share/doc/dems"
	ln -s /bin/true "$SCRATCH/usr/bin/systemd-run"
	install "$CHECKOUT/test/manual/testdata/systemctl.sh" "$SCRATCH/usr/bin/systemctl"
	trap '"$SCRATCH/usr/bin/systemctl" stop dems-frontend dems-node' EXIT
}

systemctl() { "$SCRATCH/usr/bin/systemctl" "$@"; }

demsd() {
	if [[ $1 == setup ]]; then
		command demsd "$@" "${setup_flags[@]}"
	else
		command demsd "${@/#\/var\/lib/$SCRATCH/var/lib}"
	fi
}
