#!/usr/bin/env bash
# Installs database servers, and tests the drivers of stores with them. With the argument deps, it only installs them.
#   ALL=1            also Patroni
#   RUN=name         only the tests that match
#   PART=drivers     only the drivers by themselves
#   PART=keepers     only the tests with keepers, except those of automatic failover
#   PART=failover    only those, except the next ones
#   PART=no-failover only the faults that must cause no failover
set -euo pipefail
cd "$(dirname "$0")/.."
[[ ${PART:-} =~ ^(drivers|keepers|failover|no-failover|)$ ]] ||
	{ echo "PART=$PART: must be drivers, keepers, failover or no-failover; leave it out for all" >&2; exit 2; }
. tools/need.sh
. tools/databases.sh

need mariadb-backup mariadb-backup
need etcd-server etcd
drivers=(postgres mysql mysql/oracle quorum)
if [ -n "${ALL:-}" ]; then
	need python3-etcd /usr/bin/python3 -c 'import etcd'
	need patroni patroni
	drivers+=(patroni)
fi
[ "${1:-}" != deps ] || exit 0
need pgbouncer /usr/sbin/pgbouncer
need nftables nft
need_program ip iproute2
newer_databases

flags=(-count 1 -v -vet=off -timeout "$([ -n "${PENTAD_SOAK:-}" ] && echo 2h || echo 40m)")
[ -z "${RUN:-}" ] || flags+=(-run "$RUN")
if [ "${PART:-drivers}" = drivers ]; then
	# The tests often wait, so three drivers run at once. The tag planted adds the searches for planted bugs.
	go test -tags e2e,planted -p 3 "${flags[@]}" "${drivers[@]/#/./unitization/fence/}"
	[ -z "$PENTAD_POSTGRES_18_BIN" ] || PATH=$PENTAD_POSTGRES_18_BIN:$PATH go test -tags e2e,planted "${flags[@]}" ./unitization/fence/postgres
	PENTAD_JDBC=$(tools/jdbc.sh) go test -tags e2e "${flags[@]}" ./internal/foundation/deadpeer
fi
[ "${PART:-}" != drivers ] || exit 0
go build -o .bin/pentad ./cmd/pentad
failover() { PENTAD_BINARY=$PWD/.bin/pentad go test -tags e2e "${flags[@]}" "$@" ./e2e-multicluster/stores; }
[ "${PART:-failover}" != failover ] || failover -run "^TestFailover.*(${RUN:-})" -skip ^TestFailoverIgnores
[ "${PART:-no-failover}" != no-failover ] || failover -run "^TestFailoverIgnores.*(${RUN:-})"
[ "${PART:-keepers}" = keepers ] || exit 0
# The keeper's other tests need no servers, and are part of make test.
go test -tags e2e,planted "${flags[@]}" -run "${RUN:-TestKeepersWith}" ./unitization/keeper
# These stores run under real servers, agents and keepers.
flags+=(-skip "^TestFailover$([ -n "${ALL:-}" ] || echo '|Patroni')")
PENTAD_BINARY=$PWD/.bin/pentad go test -tags e2e "${flags[@]}" ./e2e-multicluster/stores
# Members have slots only from version 17 on.
[ -z "$PENTAD_POSTGRES_18_BIN" ] || [ -n "${RUN:-}" ] ||
	PATH=$PENTAD_POSTGRES_18_BIN:$PATH PENTAD_BINARY=$PWD/.bin/pentad go test -tags e2e "${flags[@]}" -run SixthCenter ./e2e-multicluster/stores
