#!/usr/bin/env bash
# Runs the suites that the arguments name, or all of suites.txt. Each suite takes at most 20 minutes on two cores. Unlike the gate,
# some suites judge times, so they need a quiet machine.
#   tools/verify.sh list            prints their names
#   tools/verify.sh changed [BASE]  runs those that the changes need; with LIST=1, it only names them
set -euo pipefail
cd "$(dirname "$0")/.."

mapfile -t suites < <(tools/suites.sh)

static() {
	step "generated files" make check-generated
	step "the Go packages for users" make check-api
	step "lint" make lint
}

# race NAME GREP-ARGUMENTS... runs the concurrent tests of the packages that grep selects.
race() {
	local packages
	packages=$(go list -f '{{.Dir}}/' ./... | sed "s|^$PWD|.|" | grep -vxF "$estates" | grep -E "${@:2}" | paste -sd ' ')
	step "race detector: $1" make test RACE=1 PART=waiting PACKAGES="$packages"
}
estates=./federation/server/ servers='^\./(federation|client|crds)/' units='^\./(unitization|sidecar|dev|cmd)/'
race-servers() { race "servers and their API" "$servers"; }
race-estates() { step "race detector: whole servers" make test RACE=1 PART=waiting PACKAGES="$estates"; }
race-units() { race "units, stores and the command line" "$units"; }
race-agents() { race "agents, relays and all other packages" -v "$servers|$units"; }

models() {
	step "tests that only compute, and their planted bugs" make test RACE=1 PART=computing
	step "simulated hours" make sim HOURS=4
}

fuzz() { step "fuzzing" make fuzz FUZZTIME=1s; }

processes() { step "real processes in network namespaces, the short form" make e2e SHORT=1; }

distance() {
	need_program ip iproute2
	step "an estate over links with delay, loss and a rate" make e2e-distance
	step "the drill, with distant regions" make demo DRILLFLAGS='--untimed --distance china'
}

upgrades() {
	step "upgrades from the released build, in every order" make e2e-versions
	step "upgrades from level 4, with its data and backups" make e2e-versions RELEASED=level4 RUN='TestBothBuilds|TestARollingUpgrade'
	step "upgrades from level 3, with its data and backups" make e2e-versions RELEASED=level3 RUN=TestBothBuilds
}

drills() {
	local envoy
	envoy=$(tools/envoy.sh)
	step "the drill, also through gateways" env PENTAD_ENVOY="$envoy" make demo DRILLFLAGS='--gateways on'
	step "the drill of a sale" env PENTAD_ENVOY="$envoy" make drill-sale DRILLFLAGS='--gateways on'
	step "the drill of discovery" .bin/pentad drill --story discovery --data data/discovery
	step "drills with a planted fault, which the verdict must find" make drill-planted PLANTS='removal|asynchronous'
	step "the commands of the tutorials" make e2e-tutorials
}

# platforms runs the code paths of macOS on Linux. The builds for other systems can only be compiled.
platforms() {
	local envoy portable=(env GOFLAGS="$GOFLAGS -tags=portable")
	local affected=(./internal/foundation/{system,stall} ./internal/tooling/kind ./process/{port,cut} ./agents/vm ./unitization/permit ./dev{,/drill})
	envoy=$(tools/envoy.sh)
	step "tests with portable means" "${portable[@]}" make test PACKAGES="${affected[*]}"
	step "the keeper says that it needs Linux" "${portable[@]}" go test -vet=off -run NeedsLinux ./unitization/keeper
	step "the drill with portable means" "${portable[@]}" PENTAD_ENVOY="$envoy" \
		make demo BIN=.bin/portable DRILLFLAGS='--untimed --gateways on'
	step "compiling for macOS" tools/cross-compile.sh darwin/arm64
	step "compiling for Windows" tools/cross-compile.sh windows/amd64
}

dataplanes() { step "real data planes" make e2e-dataplanes; }

registries() { step "real registries" make e2e-registries; }

entries() { step "real BIND, external-dns, and the death of a region" make e2e-entries ALL=1; }

console() { step "the console in a real browser" make e2e-console; }

stores() { step "the drivers, with real databases" make e2e-stores PART=drivers; }
keepers() { step "keepers and whole estates, with real databases" make e2e-stores PART=keepers; }
failover() { step "automatic failover, with real databases" make e2e-stores PART=failover; }
no-failover() { step "faults that must cause no failover, with real databases" make e2e-stores PART=no-failover; }

store-drills() { step "the drills with real databases, the short form" make drill-stores SHORT=1 PART=switchovers; }
failover-drills() { step "the drills of automatic failover" make drill-stores SHORT=1 PART=failover; }

adopt() { step "pentad setup with Gitea and Django, there and back" make e2e-adopt RUN='Moved|Django'; }
adopt-faults() { step "a protected Gitea and a single job, with faults" make e2e-adopt RUN='Outlives|SingleJob'; }
adopt-mistakes() { step "mistakes in a setup, and certificates that expire" make e2e-adopt RUN='BadSetups|WrongAddress|Certificates'; }

releases='^Test(Releases|Moves)' applications='^Test(ApplicationsInACluster|Division|Workloads|TheLargestApplication)'
members='^Test(MemberChart|MemberManifest|AnIdentity)'
clusters() { step "real Kubernetes clusters" make e2e-clusters SKIP="$releases|$applications|$members"; }
members() {
	step "installing Helm and the released build" tools/e2e-members.sh
	step "installing, upgrading and adopting members with kubectl and Helm" make e2e-clusters CHARTS=0 RUN="$members"
}
releases() { step "rollouts and switchovers in real clusters" make e2e-clusters RUN="$releases"; }
applications() { step "applying, dividing and adopting in real clusters" make e2e-clusters RUN="$applications"; }

# on_kind NAME PARTS runs parts of make e2e-kind. Without Docker, a suite that was named fails, and any other is listed as not run.
named=$#
on_kind() {
	if [ "$named" != 0 ] || tools/e2e-kind.sh check; then
		step "$1" make e2e-kind PARTS="$2"
	else
		step "NOT RUN, because it needs Docker and kind: $1" true
	fi
}
kind-clusters() { on_kind "the provider kind, and members on it" "provider example clusters"; }
kind-applications() { on_kind "Applications on kind" applications; }
kind-helm() { on_kind "an estate installed by Helm" helm; }
kind-guides() { on_kind "the package under systemd, and the tutorial with kind" "systemd tutorials"; }

artifacts() {
	local platforms=${PLATFORMS:-linux/$(go env GOARCH) darwin/arm64 windows/amd64} program
	for program in rpm zip unzip; do need_program $program $program; done
	step "building a release" make release VERSION="$(tools/version.sh)" PLATFORMS="$platforms" BIN=.bin/artifacts
	step "the files of the release" env PENTAD_RELEASE_DIR="$PWD/.bin/artifacts/release" PLATFORMS="$platforms" \
		go test -tags e2e -count 1 -v -vet=off -run TestRelease ./ops/package
}

unprivileged() { step "make demo and make test, without root" tools/unprivileged.sh make demo test; }

# benchmarks runs each benchmark once, to see that it works. The figures of so short a run mean nothing.
benchmarks() {
	local packages once=(-run '^$' -bench . -benchtime 1x -short)
	need_program wrk wrk
	step "installing real servers" make build e2e-deps
	step "the benchmark beside etcd" make bench-etcd \
		BENCHFLAGS='-pentad .bin/pentad -rounds 1 -turn 50ms -nodes 3 -sizes 1024 -clients 1,16 -kills 1 -wan-kills 1'
	step "the benchmark of an estate" make bench-estate BENCHFLAGS='-tenth=false -clusters 5 -endpoints 200 -changes 2 -peak 5 -readers 2 -window 1s'
	step "benchmarks with real data planes" tools/e2e-dataplanes.sh "${once[@]}"
	step "failovers beside Patroni and pg_auto_failover" make bench-failover RUN='(shortest|auto)//30ms' COUNT=1
	# tools/e2e-dataplanes.sh sets up the data planes. Consul is left out, because its build takes too long.
	mapfile -t packages < <(git grep -lE '^func Benchmark' -- '*_test.go' ':!e2e-multicluster/dataplanes' ':!agents/consul' \
		':!e2e-multicluster/failover' | xargs -n 1 dirname | sort -u | sed 's|^|./|')
	step "benchmarks in Go" env PENTAD_BINARY="$PWD/.bin/pentad" COREDNS="$deps/programs/coredns" \
		go test -tags e2e -vet=off -p 1 -timeout 20m "${once[@]}" "${packages[@]}"
}

if [ "$*" = list ]; then
	echo "${suites[*]}"
	exit
fi
if [ "${1:-}" = changed ]; then
	needed=$(tools/suites.sh "$@" | paste -sd ' ' -)
	echo "suites that the changes need: ${needed:-none}"
	if [ -z "$needed" ] || [ -n "${LIST:-}" ]; then exit 0; fi

	read -ra suites <<<"$needed"
	named=0
	set --
fi
[ $# != 0 ] || set -- "${suites[@]}"
for suite; do
	[[ " ${suites[*]} " == *" $suite "* ]] || { echo "SUITES: there is no suite $suite. Choose from: ${suites[*]}" >&2; exit 2; }
done

. tools/need.sh
. tools/steps.sh
step "installing what is missing" install_programs
for suite; do
	"$suite"
done
