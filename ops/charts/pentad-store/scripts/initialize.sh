#!/bin/sh
# Creates the database of a new store. Its arguments go to initdb. Only a person runs it, because a pod can't tell a new store from a
# lost volume.
set -eu
center='' primary='' database='' replication='' others=''
# shellcheck source=/dev/null
. /etc/pentad-store/settings

refuse() {
	echo "initialize: $*" >&2
	exit 2
}

exec 9>/tmp/initialize.lock
flock -n 9 || refuse "it is running already"
[ "$center" = "$primary" ] || refuse "this member is in $center, and copies the primary by itself: run the command in $primary"
[ ! -d "$PGDATA" ] || [ -z "$(ls -A "$PGDATA")" ] || refuse "this member has a database already"
[ -n "$(cat /passwords/keeper)" ] || refuse "the Secret's key keeper is empty: give it a password"
[ -z "$database" ] || [ -n "$(cat /passwords/owner)" ] || refuse "the Secret's key owner is empty: give it a password"

names='' members=1
for other in $others; do
	# The status 2 means that no server has answered.
	status=0
	pg_isready --quiet --timeout 5 --username pentad --host "${other#*=}" || status=$?
	[ "$status" = 2 ] || refuse "the member in ${other%%=*} has a database, so the store isn't new: move the primary there, and this member copies it"

	# The keeper gives a standby this name until the first switchover.
	names="${names:+$names, }\"${other%%=*}_0\""
	members=$((members + 1))
done
standbys=''
[ "$replication" != Synchronous ] || standbys="ANY $((members / 2)) ($names)"

# The keeper must not see the directory before it is complete.
new=/data/new
rm -rf "$new"
initdb --pgdata "$new" --username postgres --auth-local trust --auth-host reject --encoding UTF8 --data-checksums --no-instructions "$@" >/dev/null

trap 'pg_ctl --pgdata "$new" --silent --mode immediate stop' EXIT
pg_ctl --pgdata "$new" --silent --timeout 600 --log /tmp/initialize.log --options "-c listen_addresses='' -c unix_socket_directories=/tmp" start
psql --host /tmp --username postgres --no-psqlrc --quiet --set ON_ERROR_STOP=1 --set database="$database" --set standbys="$standbys" \
	--file /etc/pentad-store/setup.sql
pg_ctl --pgdata "$new" --silent --timeout 600 stop
trap - EXIT

# The server reads the files in /etc/pentad-store. These would only mislead.
rm "$new/postgresql.conf" "$new/pg_hba.conf" "$new/pg_ident.conf"
mv -T "$new" "$PGDATA"
sync /data
echo "created the database; the Store's order opens it"
