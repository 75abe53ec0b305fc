#!/usr/bin/env bash
# Runs tests on real kind clusters, one package at a time. make e2e-kind calls it.
#   tools/e2e-kind.sh [PART...]  only these parts; the part check only looks for Docker and kind
#   NODE_IMAGE=NAME              the image of the nodes, instead of kind's default
#   IMAGES=FILE                  an archive with the images of PostgreSQL and Envoy, which the tutorial otherwise pulls
#   RUN=PATTERN                  only the tests of these parts that match, as for go test -run
set -euo pipefail
cd "$(dirname "$0")/.."

# Each part has a package below e2e-multicluster, and a pattern for its tests.
declare -A parts=(
	[provider]='kube/kind ^Test'
	[example]='kube/providers ^Test'
	[clusters]='clusters ^Test(AClusterGetsServiceEntries|KubectlAndOrders|ClustersOfKubeFedJoin)'
	[applications]='clusters ^Test(Division|Injection|TheLargestApplication)'
	[helm]='helm ^Test'
	[systemd]='systemd ^Test'
	[tutorials]='tutorials ^Test.*Kind'
)

fail() {
	echo "make e2e-kind: $*" >&2
	exit 1
}

command -v docker >/dev/null || fail "Docker is missing: install it (https://docs.docker.com/get-docker)"
command -v kind >/dev/null || fail "kind is missing: install it (https://kind.sigs.k8s.io)"
docker ps --quiet >/dev/null || fail "Docker doesn't answer: start it, and check that this user may use it"
[ "$*" != check ] || exit 0
[ $# != 0 ] || set -- provider example clusters helm systemd tutorials
for part; do
	[ -n "${parts[$part]:-}" ] || fail "PARTS: there is no part $part. Choose from: ${!parts[*]}"
done

export CI=true # a test fails if a program that it needs is missing (process/suite)
export PENTAD_E2E_PROVIDER=kind PENTAD_KIND_NODE_IMAGE=${NODE_IMAGE:-${PENTAD_KIND_NODE_IMAGE:-}}
[ -z "${IMAGES:-}" ] || PENTAD_KIND_IMAGES=$(realpath -e "$IMAGES")
export PENTAD_KIND_IMAGES
if [ -z "${PENTAD_BINARY:-}" ]; then
	make --no-print-directory build
	export PENTAD_BINARY=$PWD/.bin/pentad
fi
if ! command -v kubectl >/dev/null; then
	echo "kubectl is missing: building it"
	(cd tools && go build -o ../.bin/kind/kubectl ./kubectl)
	PATH=$PWD/.bin/kind:$PATH
fi
echo "$(kind version), Docker $(docker version --format '{{.Server.Version}}'), node image: ${PENTAD_KIND_NODE_IMAGE:-the default}"

run=${RUN:-} passed='' failed=''
for part; do
	read -r package pattern <<<"${parts[$part]}"
	tests=$(sed -En '/^func TestMain\(/d; s/^func (Test\w*)\(.*/\1/p' "e2e-multicluster/$package"/*_test.go |
		grep -E "$pattern" | grep -E -e "${run%%/*}" | paste -sd '|') || {
		[ -n "$run" ] || fail "the part $part has no tests"
		continue
	}
	if [ "$part" = helm ]; then
		PENTAD_HELM=$(tools/helm.sh)
		export PENTAD_HELM
	fi
	if [[ $tests = *TestInjection* && -z ${PENTAD_ENVOY:-} ]]; then
		PENTAD_ENVOY=$(tools/envoy.sh)
		export PENTAD_ENVOY
	fi
	echo "== $part"
	if go test -tags e2e -count 1 -v -vet=off -timeout 1h -run "^($tests)\$${run#"${run%%/*}"}" "./e2e-multicluster/$package"; then
		passed+=" $part"
	else
		failed+=" $part"
	fi
done
[ -z "$failed" ] || fail "failed:$failed"
[ -n "$passed" ] || fail "RUN: no test matches $run in the parts $*"
echo "passed:$passed"
