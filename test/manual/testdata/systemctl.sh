#!/bin/bash
# A stand-in for systemctl that runs the packaged units in a folder. A service holds the lock on its file in run/.
set -e
root=$DEMSD_TEST_ROOT log=$DEMSD_TEST_ROOT-
if [[ $root == "$SCRATCH" ]]; then log=$root/; fi

# run_unit becomes the command of the unit, with its environment.
run_unit() {
	set -a
	while IFS='=' read -r key value; do
		case $key in
		Environment) eval "${value//=\//=$root/}" ;;
		EnvironmentFile) source "$root$value" ;;
		ExecStart)
			value=${value#/usr/bin/}
			exec ${value// \// $root/}
			;;
		esac
	done <"$CHECKOUT/packaging/$unit.service"
}

is_active() { ! flock --nonblock "$root/run/$unit.pid" true; }

start() {
	is_active || {
		flock 9
		run_unit &>>"$log$unit.out" &
		echo $! >&9
	} 9>"$root/run/$unit.pid"
}

stop() { is_active && kill "$@" "$(cat "$root/run/$unit.pid")" && flock "$root/run/$unit.pid" true; }

for unit in "${@:2}"; do
	case $1:$unit in
	*:--now | *.timer) ;;
	*:dems-backup-log) ;; # it calls systemctl itself, so only the tests with real systemd run it
	start:dems-backup) run_unit &>>"$log$unit.out" ;;
	start:* | enable:*) start ;;
	stop:*) stop || true ;;
	disable:*) [[ $2 != --now ]] || stop || true ;;
	kill:*) stop -KILL || true ;;
	restart:*) stop || true && start ;;
	try-restart:*) if stop; then start; fi ;;
	is-active:*) is_active ;;
	is-failed:*) ! is_active ;;
	*) exit 2 ;;
	esac
done
