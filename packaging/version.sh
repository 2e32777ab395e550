#!/bin/sh
# Turns the version of demsd into that of its package: 0.5.0+e57261c into 0.5.0+git20310614193000.1671.e57261c.
# apt orders packages by the commit's time, and those of one second by the number of commits. The number alone
# would not do, because a shallow clone does not know it.
set -eu
release=${1%%+*}
build=${1#*+}
if [ "$release" = "$1" ]; then # built without git
	echo "$release"
	exit
fi

commit=${build%.modified}
time=$(TZ=UTC git show --no-patch --no-show-signature --date=format-local:%Y%m%d%H%M%S --format=%cd "$commit^{commit}")
echo "$release+git$time.$(git rev-list --count "$commit^{commit}").$build"
