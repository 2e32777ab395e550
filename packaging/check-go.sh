#!/bin/sh
# Fails if the version of Go is older than the toolchain line of go.mod. The go command ignores that line if
# GOTOOLCHAIN is local, and the binaries would then include known vulnerabilities of the standard library.
set -eu
wanted=$(sed -n 's/^toolchain //p' go.mod)
installed=$(go env GOVERSION)
oldest=$(printf '%s\n' "$wanted" "$installed" | LC_ALL=C sort -t . -k 1,1 -k 2,2n -k 3,3n | head -n 1)

if [ "$oldest" != "$wanted" ]; then
	echo "A release needs $wanted or later, but this is $installed. Install the latest Go, or set GOTOOLCHAIN=auto." >&2
	echo "To build files that you won't publish, run make dist TRIAL=1." >&2
	exit 1
fi
