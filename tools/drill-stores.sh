#!/usr/bin/env bash
# Usage: drill-stores.sh PROGRAM DIRECTORY [FLAG...]
# Runs the drill with each database. The reports go below the directory.
set -euo pipefail
. "$(dirname "$0")/need.sh"
. "$(dirname "$0")/databases.sh"
newer_databases

program=$1 data=$2 flags=("${@:3}")
drill() { "$program" drill --story "$1" --data "$data/${2:-$1}" "${flags[@]}"; }

drill postgres
[ -z "$PENTAD_POSTGRES_18_BIN" ] || PATH=$PENTAD_POSTGRES_18_BIN:$PATH drill postgres postgres-18
drill mariadb
[ -z "$PENTAD_MYSQL_BIN" ] || drill mysql
