#!/bin/bash
# A stand-in for systemctl that runs the packaged units in $SCRATCH. A service holds the lock on its file in run/.
set -e

# run_unit becomes the command of the unit, with its environment.
run_unit() {
	set -a
	while IFS='=' read -r key value; do
		case $key in
		Environment) eval "${value//=\//=$SCRATCH/}" ;;
		EnvironmentFile) source "$SCRATCH$value" ;;
		ExecStart)
			value=${value#/usr/bin/}
			exec ${value// \// $SCRATCH/}
			;;
		esac
	done <"$CHECKOUT/packaging/$unit.service"
}

is_active() { ! flock --nonblock "$SCRATCH/run/$unit.pid" true; }

start() {
	is_active || {
		flock 9
		run_unit &>>"$SCRATCH/$unit.out" &
		echo $! >&9
	} 9>"$SCRATCH/run/$unit.pid"
}

stop() { is_active && kill "$(cat "$SCRATCH/run/$unit.pid")" && flock "$SCRATCH/run/$unit.pid" true; }

for unit in "${@:2}"; do
	case $1:$unit in
	*:--now | *.timer) ;;
	start:dems-backup) run_unit &>>"$SCRATCH/$unit.out" ;;
	start:* | enable:*) start ;;
	stop:*) stop || true ;;
	try-restart:*) if stop; then start; fi ;;
	is-active:*) is_active ;;
	is-failed:*) ! is_active ;;
	*) exit 2 ;;
	esac
done
