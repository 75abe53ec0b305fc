#!/usr/bin/env bash
# Installs Patroni and pg_auto_failover from Debian, and compares their failovers with Pentad's. It needs root.
#   RUN=pattern  only these cases, as SYSTEM/EVENT/DISTANCE. For example: pentad-default/planned/30ms, or shortest/death/=0ms
#   COUNT=n      the repetitions of each case (default 3)
#   LOGS=dir     keep all logs there, and explain each of Pentad's switchovers
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

need_program ip iproute2
need postgresql-15 /usr/lib/postgresql/15/bin/postgres
need etcd-server etcd
need python3-etcd /usr/bin/python3 -c 'import etcd'
need_program patroni patroni
need_program pg_autoctl pg-auto-failover-cli
need postgresql-15-auto-failover sh -c 'test -e /usr/lib/postgresql/15/lib/pgautofailover.so'

[ -z "${LOGS:-}" ] || PENTAD_BENCH_LOGS=$(realpath -m "$LOGS")
export PENTAD_BENCH_LOGS PENTAD_BINARY=${PENTAD_BINARY:-$PWD/.bin/pentad}
go test -tags e2e -vet=off -v -bench "Failover/${RUN:-}" -benchtime 1x -timeout 0 ./e2e-multicluster/failover -repetitions "${COUNT:-3}"
