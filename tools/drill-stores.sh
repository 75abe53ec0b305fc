#!/usr/bin/env bash
# Usage: drill-stores.sh PROGRAM DIRECTORY [FLAG...]
# Runs the drill with each database. The reports go below the directory.
#   PART=switchovers  only the drills of switchovers
#   PART=failover     only those of automatic failover
set -euo pipefail
[[ ${PART:-} =~ ^(switchovers|failover|)$ ]] ||
	{ echo "PART=$PART: must be switchovers or failover; leave it out for both" >&2; exit 2; }
. "$(dirname "$0")/need.sh"
. "$(dirname "$0")/databases.sh"
newer_databases

program=$1 data=$2 flags=("${@:3}")
drill() { "$program" drill --story "$1" --data "$data/${2:-$1}" "${flags[@]}" "${@:3}"; }

if [ "${PART:-}" != failover ]; then
	drill postgres
	[ -z "$PENTAD_POSTGRES_18_BIN" ] || PATH=$PENTAD_POSTGRES_18_BIN:$PATH drill postgres postgres-18
	drill mariadb
	[ -z "$PENTAD_MYSQL_BIN" ] || drill mysql
fi
if [ "${PART:-}" != switchovers ]; then
	drill postgres postgres-failover --failover
	drill mariadb mariadb-failover --failover
	[ -z "$PENTAD_MYSQL_BIN" ] || drill mysql mysql-failover --failover
fi
