#!/usr/bin/env bash
# Installs the servers of registries, and tests the adapters with them. With the argument deps, it only installs them.
#   ALL=1     also the real Dubbo, and Consul, Nacos and Eureka, whose first build takes about 20 minutes
#   RUN=name  only the tests that match
set -euo pipefail
cd "$(dirname "$0")/.."

types=(redis zookeeper etcd)
[ -z "${ALL:-}" ] || types+=(consul nacos eureka)
packages=()
for type in "${types[@]}"; do
	server=$("tools/registries/$type.sh")
	echo "$type: $server"
	packages+=("./agents/$type")
done
tags=e2e,planted
if [ -n "${ALL:-}" ]; then
	PENTAD_DUBBO=$(tools/registries/dubbo.sh)
	export PENTAD_DUBBO
	tags+=,dubbo
fi
[ "${1:-}" != deps ] || exit 0

flags=(-count 1 -v -vet=off -timeout "$([ -n "${PENTAD_SOAK:-}" ] && echo 2h || echo 20m)")
[ -z "${RUN:-}" ] || flags+=(-run "$RUN")
# The tests mostly wait, so three servers run at once. The tag planted adds the searches for planted bugs.
go test -tags "$tags" -p 3 "${flags[@]}" "${packages[@]}"
if [ -z "${ALL:-}${RUN:-}" ] && command -v micromamba >/dev/null; then
	go test -tags "$tags" "${flags[@]}" -run '^TestOldConsul$' ./agents/consul # it needs no build
fi
if [ -d e2e-multicluster/registries ]; then
	make --no-print-directory build
	PENTAD_BINARY=$PWD/.bin/pentad go test -tags e2e "${flags[@]}" ./e2e-multicluster/registries
fi
