#!/bin/sh
# Runs demsctl drill, with these arguments, against a compose cluster of its own, and then removes that cluster with its
# volumes and keys. make drill builds the image and the programs, and sets COMPOSE and DEMS_IMAGE.
set -eu

# Nothing that was exported for another cluster may lead there.
unset DEMS_TOKEN DEMS_TOKEN_FILE DEMS_ENDPOINTS DEMS_NODES COMPOSE_PROFILES
export COMPOSE_PROJECT_NAME="dems-drill-$$" COMPOSE_FILE=docker-compose.yml DEMS_PORT=0 DEMSD_ENABLE_FAULTS=true

keys=$(mktemp -d)
trap 'rm -rf "$keys"; $COMPOSE down --volumes --timeout 1' EXIT
trap 'exit 130' HUP INT TERM

$COMPOSE up -d
$COMPOSE exec -T fe1 demsd health frontend --wait 1m
docker cp "$($COMPOSE ps --all -q pki):/authority/tokens.key" "$keys"
DEMS_KEY=$keys/tokens.key bin/demsctl drill "$@" --compose "$COMPOSE_PROJECT_NAME" --endpoint "http://$($COMPOSE port fe1 8080)"
