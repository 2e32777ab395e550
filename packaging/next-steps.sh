#!/bin/sh
# Prints the ready line of make up for the front end at the URL in $1, and what to try next. TestCompose runs the
# indented lines.
set -eu

cat <<END
ready: $1

Unlike demsd dev, this cluster requires a token with every request. "make -s token" prints one for
an operator, or for the user in WHO. You can also paste a token into the console at $1.

Add an event as a manager, then book it as two customers:
  export DEMS_ENDPOINTS=$1
END
cat <<'END'
  DEMS_TOKEN=$(make -s token WHO='--user TORM0001') bin/demsctl event add TORM100519 seminar --capacity 3
  DEMS_TOKEN=$(make -s token WHO='--user MTLC0001') bin/demsctl book TORM100519 seminar
  curl "$DEMS_ENDPOINTS/v1/customers/OTWC0002/bookings" \
    -H "Authorization: Bearer $(make -s token WHO='--user OTWC0002')" \
    -H 'Content-Type: application/json' -d '{"eventID":"TORM100519","eventType":"seminar"}'

Check the cluster status as an operator:
  DEMS_TOKEN=$(make -s token) bin/demsctl cluster status

Kill the leader under load. The drill uses a temporary second cluster, so your data is safe:
  make drill

When you have finished, "make down" stops the cluster and keeps its data.
END
