#!/usr/bin/env bash
# Tests MOSN behind real relays. It is built from its module, into the folder that need.sh names.
#   PENTAD_MOSN=FILE  use this executable instead
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

if [ -z "${PENTAD_MOSN:-}" ]; then
	PENTAD_MOSN=$deps/mosn
	echo "building MOSN (the first build fetches modules and takes some minutes)"
	go build -C e2e-multicluster/dataplanes/mosn -buildvcs=false -o "$PENTAD_MOSN" .
fi
PENTAD_ENVOY=$(tools/envoy.sh)
PENTAD_RPC=$(tools/rpc.sh)
export PENTAD_ENVOY PENTAD_MOSN PENTAD_RPC PENTAD_BINARY=${PENTAD_BINARY:-$PWD/.bin/pentad}
exec go test -tags e2e,mosn -count 1 -v -timeout 10m -vet=off -run '^TestMOSN' ./e2e-multicluster/dataplanes
