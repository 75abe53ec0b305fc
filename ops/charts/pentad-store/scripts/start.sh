#!/bin/sh
# Starts the keeper as process 1. It never creates a database: a member without data waits for the order to copy the primary.
set -eu

if ! id -un >/dev/null 2>&1; then
	echo "postgres.userID: the image has no user with the id $(id -u), so PostgreSQL's programs would fail: set the id of its user postgres" >&2
	exit 2
fi

# The kubelet may open the files of a volume to their group, and PostgreSQL refuses such a directory.
[ ! -d "$PGDATA" ] || chmod 0700 "$PGDATA"

exec /pentad/pentad keeper --config /etc/pentad-store/keeper.yaml -- postgres -D "$PGDATA" -c config_file=/etc/pentad-store/postgresql.conf
