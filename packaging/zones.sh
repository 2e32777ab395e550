#!/bin/sh
# Usage: zones.sh FROM TO
# Copies the time zone database in the directory FROM to the new directory TO, for the container image.
set -eu
from=$1 to=$2

# Older versions have the wrong offsets for parts of Canada, Cuba or Morocco.
oldest=2026f

if [ ! -f "$from/America/Vancouver" ]; then
	echo "$from has no time zones: install tzdata, or set TIME_ZONES to the directory that has them" >&2
	exit 1
fi

# Linux has the version in tzdata.zi, and macOS in +VERSION.
version=$(cat "$from/tzdata.zi" "$from/+VERSION" 2>/dev/null | sed -n '1s/^\(# version \)\{0,1\}\([0-9]\{4\}[a-z]*\).*/\2/p')
if [ "$(printf '%s\n' "$version" "$oldest" | sort | head -n 1)" != "$oldest" ]; then
	echo "warning: the time zones in $from (${version:-unknown version}) are older than $oldest, so sales may close at" \
		"the wrong time: update tzdata, and build the image again" >&2
fi

# The names of zones begin with a capital letter. The rest is tables, copies, and a link to this machine's own zone.
mkdir -p "$to"
cp -RL "$from"/[[:upper:]]* "$to"

# Without the package tzdata-legacy, aliases such as Canada/Pacific have no file, and would get Go's older rules.
grep -s '^L ' "$from/tzdata.zi" | while read -r _ target alias; do
	if [ -f "$to/$target" ] && [ ! -e "$to/$alias" ]; then
		mkdir -p "$(dirname "$to/$alias")"
		cp "$to/$target" "$to/$alias"
	fi
done
chmod -R a+rX "$to"
