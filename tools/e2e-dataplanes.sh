#!/usr/bin/env bash
# Tests data planes behind real relays. envoy.sh, grpc.sh and rpc.sh install them.
#   RUN=name  only the tests with that name
# The arguments are more flags for go test.
set -euo pipefail
cd "$(dirname "$0")/.."

PENTAD_ENVOY=$(tools/envoy.sh)
PENTAD_GRPC=$(tools/grpc.sh)
PENTAD_RPC=$(tools/rpc.sh)
PENTAD_REDIS=$(tools/registries/redis.sh)
export PENTAD_REDIS PENTAD_RPC PENTAD_GRPC PENTAD_ENVOY PENTAD_BINARY=${PENTAD_BINARY:-$PWD/.bin/pentad}
exec go test -tags e2e -count 1 -v -timeout 30m -vet=off ${RUN:+-run "$RUN"} "$@" ./e2e-multicluster/dataplanes
