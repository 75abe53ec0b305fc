#!/usr/bin/env bash
# Installs Gitea, Django and their databases, and protects them with pentad setup on machines with real systemd. It needs root.
#   RUN=name     only the tests that match
#   LAB=FILE     keeps the machines after a failure, and in TestByHand, until FILE is deleted; FILE runs a command beside them
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh
. tools/databases.sh

need systemd systemctl
need git git
need curl curl
need_program openssl openssl
need_program ip iproute2
need mariadb-backup mariadb-backup
need gunicorn gunicorn
need python3-django /usr/bin/python3 -c 'import django'
need python3-mysqldb /usr/bin/python3 -c 'import MySQLdb'

PENTAD_ENVOY=$(tools/envoy.sh)
PENTAD_GITEA=$(from_conda gitea gitea=1.25)/gitea
PENTAD_OLD_POSTGRES=$(from_conda postgresql-14 postgresql=14)
export PENTAD_ENVOY PENTAD_GITEA PENTAD_OLD_POSTGRES PENTAD_LAB=${LAB:-}

go test -tags e2e -count 1 -v -vet=off -timeout "$([ -n "$PENTAD_LAB" ] && echo 0 || echo 45m)" -run "${RUN:-.}" ./e2e-multicluster/adopt
