# Pentad needs Go, make and git. Nothing else is installed by hand: Go fetches the modules, and the tools are pinned in
# tools/go.mod and tools/program.sh.

GO      ?= go
BIN     := .bin
PENTAD  := $(BIN)/pentad
DATA    ?= data
# Only a few packages are tested at the same time, because some start whole clusters, and a machine with two cores must be enough.
TESTJOBS = 2
# make lint runs all analyzers of go vet, so the tests skip it.
TESTFLAGS ?= -p $(TESTJOBS) -timeout 20m -vet=off
# Everything is compiled like a release: without C libraries, and without this machine's paths. So the program, the tests, the
# packages and the image share Go's build cache. tools/steps.sh sets the same.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath

# Only make release gives a build the plain version. Any other build also names its commit.
RELEASE := $(shell tools/version.sh)
VERSION ?= $(RELEASE)-dev$(addprefix .,$(shell git rev-parse --short=12 HEAD 2>/dev/null))
STAMP    = -X pentad.dev/pentad/process.version=$(VERSION)

.DEFAULT_GOAL := help
.PHONY: help build package image release demo drill-sale drill-stores dev kind idle test planted e2e e2e-distance e2e-versions e2e-deps e2e-clusters e2e-kind e2e-dataplanes e2e-registries e2e-entries e2e-console bench-console screenshot e2e-stores e2e-mosn bench bench-xds bench-envoy bench-demand bench-policy bench-load bench-dns bench-applications bench-etcd bench-estate bench-failover fuzz sim sim-planted drill-planted soak lint \
	generate check-generated check-api vulncheck verify verify-changed e2e-tutorials e2e-adopt clean check-go

help: ## show this list
	@awk -F':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

check-go:
	@command -v $(GO) >/dev/null || { echo "Go is missing: install Go 1.26 or later (https://go.dev/dl), then try again." >&2; exit 1; }
	@$(GO) version | awk '{ split(substr($$3, 3), v, "."); if (v[1] < 1 || (v[1] == 1 && v[2]+0 < 21)) { print "Go " substr($$3, 3) " is too old: 1.26 or later is needed." > "/dev/stderr"; exit 1 } }'

build: check-go ## build .bin/pentad
	@echo "building $(PENTAD) (the first build fetches modules and takes some minutes)"
	@mkdir -p $(BIN)
	@$(GO) build -ldflags '$(STAMP)' -o $(PENTAD) ./cmd/pentad

PLATFORM = $$($(GO) env GOOS)/$$($(GO) env GOARCH)
package: check-go ## build an archive, a .deb and an .rpm for this kind of machine, in .bin/package (VERSION=1.2.3 sets their version)
	@echo "building the program for $(PLATFORM) (the first build for a platform takes some minutes)"
	@rm -rf $(BIN)/package && mkdir -p $(BIN)/package
	@$(GO) build -buildvcs=false -ldflags '-s -w $(STAMP)' -o $(BIN)/package/pentad ./cmd/pentad
	@ops/package/package.sh $(BIN)/package/pentad '$(VERSION)' $(PLATFORM) $(BIN)/package

IMAGE  ?= $(or $(PUSH),pentad.dev/pentad:$(VERSION))
ARCHES ?= $(or $(GOARCH),$(if $(PUSH),amd64 arm64,$(shell $(GO) env GOARCH)))
PACK_IMAGE = env -u GOOS -u GOARCH $(GO) run ./ops/image -name '$(IMAGE)' -push '$(PUSH)'
image: check-go ## build a container image, as an OCI archive in .bin (IMAGE=name:tag; ARCHES="amd64 arm64"; PUSH=registry.example/pentad:1.2.3 pushes it, for both)
	@$(PACK_IMAGE) -check
	@for arch in $(ARCHES); do \
		echo "building the program for linux/$$arch (the first build for a platform takes some minutes)"; \
		GOOS=linux GOARCH=$$arch $(GO) build -buildvcs=false -ldflags '-s -w $(STAMP)' -o $(BIN)/image/$$arch/pentad ./cmd/pentad || exit; \
	done
	@GOOS=linux ops/package/licences.sh >$(BIN)/image/licences
	@SOURCE_DATE_EPOCH=$${SOURCE_DATE_EPOCH:-$$(git log -1 --format=%ct)} $(PACK_IMAGE) $(ARCHES:%=-program $(BIN)/image/%/pentad) \
		-licences $(BIN)/image/licences -version '$(VERSION)' -output $(BIN)/pentad-image.tar

PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
release: check-go ## build archives, packages, the image, the charts, SBOMs and checksums, in .bin/release (PLATFORMS="linux/amd64": only for those)
ifeq ($(origin VERSION),file)
	@[ -z "$$(git status --porcelain)" ] || { echo "make release: commit your changes first, or set VERSION=$(RELEASE)-test for a trial." >&2; exit 1; }
	@ops/package/release.sh '$(RELEASE)' $(BIN)/release $(PLATFORMS)
else
	@ops/package/release.sh '$(VERSION)' $(BIN)/release $(PLATFORMS)
endif

demo: build ## run a drill: five centers under traffic, a region that dies, and a report with a verdict
	@$(PENTAD) drill $(DRILLFLAGS)

drill-sale: build ## run the drill of a sale: a load test, and a TrafficShift through a bad release, an overload and the death of a region
	@$(PENTAD) drill --story sale $(DRILLFLAGS)

drill-stores: build ## run the drills with real databases: PostgreSQL 15 and 18, MariaDB and MySQL (SHORT=1: their short forms; PART=switchovers or failover: only those)
	@PART="$(PART)" tools/drill-stores.sh $(PENTAD) $(DATA) $(if $(SHORT),--short) $(DRILLFLAGS)

dev: build ## run a whole estate on this machine, until Ctrl-C
	@$(PENTAD) dev --data $(DATA) $(DEVFLAGS)

kind: build ## run two units with PostgreSQL in three kind clusters, until Ctrl-C; needs Docker and kind (NODE_IMAGE=name: the nodes' image; DEVFLAGS: more flags)
	@$(PENTAD) dev --kind --data $(DATA) $(NODE_IMAGE:%=--node-image %) $(DEVFLAGS)

idle: build ## measure an estate without traffic: processor time of each role, and growth on disk
	@tools/idle.sh $(PENTAD) $(SECONDS)

# Most tests wait, so it takes four packages to keep two cores busy. The slowest start first, or they would run alone at the end.
# GOGC trades memory for CPU time, in the compiler, the linker and the tests.
SLOWEST = ./federation/server ./cmd/pentad ./federation/consensus
test: TESTJOBS = $(if $(RACE),2,4)
test: check-go ## run the tests (FULL=1: the long ones too; RACE=1: all of them, concurrent code under the race detector, and the searches for planted bugs too; PACKAGES=./dir/...: only those)
ifdef RACE
	@command -v $${CC:-cc} >/dev/null || { echo "a C compiler is missing: the race detector needs one (set CC, or install gcc)." >&2; exit 1; }
	@tools/race.sh $(TESTFLAGS)
else
	@$(if $(PACKAGES),,echo "testing the slowest packages first (the first result takes some minutes)")
	@GOGC=$${GOGC:-400} GOMEMLIMIT=$${GOMEMLIMIT:-2GiB} $(GO) test $(if $(FULL),,-short) $(TESTFLAGS) $(or $(PACKAGES),$(SLOWEST) ./...)
endif

verify: check-go ## run the long checks, about five hours on two cores (SUITES="stores clusters": only those; SUITES=list names them)
	@tools/verify.sh $(SUITES)

verify-changed: check-go ## run the suites that your changes need (BASE=commit: since then, instead of main; LIST=1 only names them)
	@LIST="$(LIST)" tools/verify.sh changed $(BASE)

# Only builds with the tag planted can break rules on purpose (process/planted).
PLANTED = $(shell grep -rlw --include='*_test.go' 'suite.Planted' . | xargs -n 1 dirname | sort -u)
planted: check-go ## run only the searches for planted bugs
	@$(GO) test -tags planted -run '^TestPlanted' $(TESTFLAGS) $(PLANTED)

bench: check-go ## run the benchmarks; the results are ratios to a named peer or a lower bound, measured in the same run
	@$(GO) test -run '^$$' -bench . -benchtime 1s -timeout 60m ./...
	@$(MAKE) --no-print-directory bench-envoy bench-demand bench-policy bench-load bench-etcd

bench-xds: check-go ## compare the xDS server with bare gRPC and go-control-plane, and beside faulty clients (RUN=name selects)
	@$(GO) test -vet=off -run '^$$' -bench '$(or $(RUN),.)' -benchtime 1x -timeout 30m ./xds-relay/serve/load

bench-envoy: build ## compare requests through Pentad's listeners with a plain route of the same Envoy
	@tools/e2e-dataplanes.sh -run '^$$' -bench Overhead -benchtime 20000x

bench-demand: build ## compare an Envoy that uses 20 of 10,000 services with an Envoy in an estate of only these 20
	@tools/e2e-dataplanes.sh -run '^$$' -bench OnDemand -benchtime 1x

bench-policy: build ## measure how long a change of a policy or a step of a shift takes to reach real data planes, with 10,000 services present
	@tools/e2e-dataplanes.sh -run '^$$' -bench PolicyChange -benchtime 300x
	@tools/e2e-dataplanes.sh -run '^$$' -bench ShiftStep -benchtime 100x

bench-load: build ## measure what the load reports of 10,000 data planes cost a relay, beside a bare gRPC server
	@tools/e2e-dataplanes.sh -run '^$$' -bench LoadReports -benchtime 1x

bench-dns: check-go ## compare answers a second and their latency with CoreDNS (COREDNS=path: with that program)
	@[ -n "$(COREDNS)" ] || tools/e2e-deps.sh
	@COREDNS="$(or $(COREDNS),$${PENTAD_E2E_DEPS:-$${XDG_CACHE_HOME:-$$HOME/.cache}/pentad/e2e}/programs/coredns)" \
		$(GO) test -vet=off -run '^$$' -bench BesideCoreDNS -benchtime 8x ./agents/dns

bench-applications: build e2e-deps ## compare Applications with plain client-go (APPLICATIONS=100,1000 CLUSTERS=5 SERVERS=3 CHANGES=200; PROFILES=directory)
	@PENTAD_BINARY=$(abspath $(PENTAD)) $(GO) test -tags e2e -vet=off -v -run '^$$' -bench Applications -benchtime 1x -timeout 60m ./e2e-multicluster/clusters \
		$(APPLICATIONS:%=-applications %) $(CLUSTERS:%=-clusters %) $(SERVERS:%=-servers %) $(CHANGES:%=-changes %) -profiles '$(abspath $(PROFILES))'

bench-console: build ## measure the console with 10,000 services and 1,000 applications, beside a bare HTTP server (PROFILES=directory)
	@tools/e2e-console.sh -run '^$$' -bench . -benchtime 1x -profiles '$(abspath $(PROFILES))'

BENCHFLAGS ?=
bench-etcd: check-go ## compare writes, reads and a killed leader with etcd, built from its module (BENCHFLAGS=-h lists flags)
	@mkdir -p $(BIN)
	@$(GO) build -o $(BIN)/bench ./ops/bench
	@exec $(BIN)/bench $(BENCHFLAGS)

bench-estate: build ## measure 500 clusters with 2 million endpoints, and a tenth of that (Linux, 8 GB, over 2 cores; BENCHFLAGS=-h lists flags)
	@$(GO) build -o $(BIN)/bench-estate ./ops/bench/estate
	@exec $(BIN)/bench-estate -pentad $(PENTAD) $(BENCHFLAGS)

bench-failover: build ## compare the time without writes with Patroni and pg_auto_failover; needs root (RUN=pentad-default/planned/30ms selects; COUNT=3; LOGS=directory)
	@RUN='$(value RUN)' COUNT="$(COUNT)" LOGS="$(LOGS)" tools/bench-failover.sh

e2e: build ## test real processes in network namespaces, under faults (SHORT=1 takes some minutes; KILLS=50 only measures elections)
	@SHORT="$(SHORT)" KILLS="$(KILLS)" RUN="$(RUN)" tools/e2e.sh

e2e-distance: build ## test an estate with guards over links with delay, loss and a rate; needs root (RUN=name: only those tests)
	@PENTAD_BINARY=$(abspath $(PENTAD)) $(GO) test -tags e2e -count 1 -v -vet=off -timeout 30m \
		$(if $(RUN),-run '$(RUN)') ./e2e-multicluster/distance

RELEASED ?=
e2e-versions: build ## test rolling upgrades under load from the released build (RELEASED=COMMIT: from another one)
	@PENTAD_BINARY=$(abspath $(PENTAD)) PENTAD_RELEASED="$(RELEASED)" $(GO) test -tags e2e -count 1 -v -vet=off -timeout 30m \
		$(if $(RUN),-run '$(RUN)') ./e2e-multicluster/versions

e2e-tutorials: build ## run the commands of the tutorials
	@PENTAD_BINARY=$(abspath $(PENTAD)) $(GO) test -tags e2e -count 1 -v -vet=off -timeout 20m ./e2e-multicluster/tutorials

e2e-adopt: build ## protect Gitea and a Django site with pentad setup, on machines with real systemd; needs root (RUN=name: only those tests)
	@PENTAD_BINARY=$(abspath $(PENTAD)) RUN="$(RUN)" LAB="$(LAB)" tools/e2e-adopt.sh

e2e-deps: check-go ## the software of Kubernetes clusters, and the servers of registries and stores (ALL=1: also those that only make soak needs), installed once; without micromamba, in 10 to 30 minutes
	@tools/e2e-deps.sh
	@ALL="$(ALL)" tools/e2e-registries.sh deps
	@ALL="$(ALL)" tools/e2e-stores.sh deps

e2e-clusters: build e2e-deps ## real Kubernetes clusters without containers, and what clients see while parts fail; RUN=name: only those tests; SKIP=name: not those; CHARTS=0: install neither Helm charts nor the released build
	@[ "$(CHARTS)" = 0 ] || { tools/e2e-charts.sh && tools/e2e-members.sh; } >/dev/null
	@envoy=$$(tools/envoy.sh) && PENTAD_ENVOY=$$envoy PENTAD_BINARY=$(abspath $(PENTAD)) \
		$(GO) test -tags e2e -count 1 -v -timeout $(if $(PENTAD_SOAK),2h,1h) -vet=off $(if $(RUN),-run '$(RUN)') $(if $(SKIP),-skip '$(SKIP)') \
		./e2e-multicluster/kube/providers ./agents/kubernetes/apply ./e2e-multicluster/clusters

e2e-kind: check-go ## test on kind clusters, with Docker (PARTS="helm systemd": only those; RUN=name: only those tests; NODE_IMAGE=name: with that node image; IMAGES=file: PostgreSQL and Envoy from that archive)
	@tools/e2e-kind.sh $(PARTS)

e2e-dataplanes: build ## test calls through Envoy and gRPC in four languages while endpoints, relays and servers come and go (RUN=name: only those tests)
	@RUN="$(RUN)" tools/e2e-dataplanes.sh

e2e-registries: check-go ## test the adapters with real servers of Redis, ZooKeeper and etcd (ALL=1: also Consul, Nacos and Eureka; RUN=name: only those tests)
	@ALL="$(ALL)" RUN="$(RUN)" tools/e2e-registries.sh

e2e-entries: check-go ## test Entries with real BIND (ALL=1: also external-dns, and the death of a region in a whole estate)
	@ALL="$(ALL)" tools/e2e-entries.sh

e2e-console: build ## test the console in Chromium, by keyboard and with axe-core, while servers die (RUN=name: only those tests)
	@tools/e2e-console.sh -run '$(RUN)'

screenshot: build ## take the README's screenshot of the console during a disaster
	@tools/e2e-console.sh -run TestARegionDies -screenshot '$(CURDIR)/docs/images/console.png'

e2e-stores: check-go ## test the drivers of stores with real servers of PostgreSQL 15 and 18, MariaDB, MySQL and etcd (ALL=1: also Patroni; RUN=name: only those tests)
	@ALL="$(ALL)" RUN="$(RUN)" tools/e2e-stores.sh

e2e-mosn: build ## build MOSN from its module, and test HTTP, gRPC, TCP, Dubbo and SOFARPC through it; soak includes it
	@tools/e2e-mosn.sh

FUZZTIME ?= 10s
fuzz: check-go ## run each fuzz target for FUZZTIME
	@tools/fuzz.sh $(FUZZTIME)

HOURS ?= 20
SEED  ?= 1
sim: check-go ## simulate HOURS hours of estates under faults (ESTATES=keepers: only those with keepers; REPLAY=FILE repeats a saved run)
	@$(GO) test -c -vet=off -o $(BIN)/sim.test ./federation/sim
	@export PENTAD_SIM_KEEP=$(abspath $(BIN))/sim PENTAD_SIM_REPLAY=$(REPLAY); if [ -n "$(REPLAY)" ]; \
	 then $(BIN)/sim.test -test.timeout 0 -test.run '^TestReplay$$'; else PENTAD_SIM_ESTATES=$(ESTATES) HOURS=$(HOURS) SEED=$(SEED) tools/sim.sh $(BIN)/sim.test; fi

RULE ?= all
sim-planted: check-go ## plant bugs, and measure how long the simulation takes to find each (RULE='ownership 5': only the bugs of one rule)
	@$(GO) test -c -tags planted -o $(BIN)/sim-planted.test ./federation/sim
	@PENTAD_SIM_PLANTED='$(RULE)' PENTAD_SIM_KEEP=$(abspath $(BIN))/sim $(BIN)/sim-planted.test -test.timeout 0 -test.run '^TestPlanted'

PLANTS ?= .*
drill-planted: build ## run drills with planted faults, which the verdict must find (PLANTS: a pattern for their names)
	@PENTAD_BINARY=$(abspath $(PENTAD)) $(GO) test -count=1 -vet=off -timeout 60m -run 'EachPlantedFaultIsFound/^($(PLANTS))$$' ./dev/drill

# Tests that call suite.Soak have a long form. The other commands are longer runs of suites of make verify.
SOAKING = $(shell grep -rlw --include='*_test.go' 'suite.Soak' . | xargs -n 1 dirname | sort -u)
soak: build ## run many hours of tests before a release: long explorations, simulations, fuzzing, all faults and planted bugs
	@PENTAD_SOAK=1 $(GO) test -count 1 -v -tags planted -timeout 0 $(SOAKING)
	@$(MAKE) --no-print-directory sim HOURS=200
	@$(MAKE) --no-print-directory sim-planted
	@PENTAD_SOAK=1 $(MAKE) --no-print-directory fuzz FUZZTIME=10m
	@$(MAKE) --no-print-directory e2e e2e-distance e2e-versions
	@PENTAD_SOAK=1 $(MAKE) --no-print-directory e2e-clusters e2e-dataplanes
	@PENTAD_SOAK=1 $(MAKE) --no-print-directory e2e-registries e2e-stores ALL=1
	@$(MAKE) --no-print-directory e2e-mosn drill-stores
	@envoy=$$(tools/envoy.sh) && PENTAD_ENVOY=$$envoy $(MAKE) --no-print-directory drill-planted

lint: check-go ## run gofmt, vet and staticcheck, and golangci-lint on new code; check the import walls; lint workflows, shell, Python and JavaScript
	@tools/lint.sh
	@tools/lint-scripts.sh

vulncheck: check-go ## look for known vulnerabilities in the code that Pentad calls; asks Go's online database
	@govulncheck=$$(tools/program.sh govulncheck) && "$$govulncheck" ./...

check-api: check-go ## check that the Go packages for users are compatible with the released ones
	@tools/check-api.sh

generate: check-go ## generate the code for protobuf, deepcopy and OpenAPI, and the references of CLI, API and metrics
	@tools/generate.sh

check-generated: check-go ## check that the generated files match their sources
	@tools/check-generated.sh

clean: ## remove all build results, and the estate of make dev or make kind
	@[ ! -d $(DATA)/kind ] || [ ! -x $(PENTAD) ] || $(PENTAD) dev delete --data $(DATA)
	@rm -rf $(BIN) $(DATA)
