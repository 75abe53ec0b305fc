#!/usr/bin/env bash
# Generates all generated files that are committed. It needs only Go. The versions of the tools are pinned in tools/go.mod.
set -euo pipefail
cd "$(dirname "$0")/.."

mapfile -t protos < <(git ls-files --cached --others --exclude-standard '*.proto' | sort)
# go tool would ignore the build flags in GOFLAGS, and compile everything again.
(cd tools && go build -o ../.bin/ ./protogen ./metricsgen tool)
PATH=$PWD/.bin:$PATH protogen "${protos[@]}"
.bin/templ generate -path internal/presentation/console -include-version=false -log-level warn

apimachinery=k8s.io/apimachinery/pkg
.bin/deepcopy-gen --output-file zz_generated.deepcopy.go --go-header-file /dev/null ./crds/v1alpha1
.bin/openapi-gen --output-dir crds/v1alpha1/openapi --output-pkg pentad.dev/pentad/crds/v1alpha1/openapi \
	--output-file zz_generated.openapi.go --output-model-name-file zz_generated.model_name.go \
	--readonly-pkg $apimachinery/apis/meta/v1 --readonly-pkg $apimachinery/runtime --readonly-pkg $apimachinery/version \
	--readonly-pkg $apimachinery/util/intstr --readonly-pkg k8s.io/api/authentication/v1 --readonly-pkg k8s.io/api/authorization/v1 \
	--report-filename /dev/null --go-header-file /dev/null \
	./crds/v1alpha1 $apimachinery/apis/meta/v1 $apimachinery/runtime $apimachinery/version \
	$apimachinery/util/intstr k8s.io/api/authentication/v1 k8s.io/api/authorization/v1

go mod download sigs.k8s.io/mcs-api
install -m 644 "$(go list -m -f '{{.Dir}}' sigs.k8s.io/mcs-api)"/{LICENSE,config/crd/*.yaml} ops/charts/pentad-member/mcs
for chart in ops/charts/*/Chart.yaml; do
	sed -E "s/^(version|appVersion): .*/\1: $(tools/version.sh) # written by make generate/" "$chart" >.bin/Chart.yaml
	mv .bin/Chart.yaml "$chart"
done

go run ./crds/v1alpha1/openapi/reference >docs/reference/api.md
go run ./federation/internal/routes/reference >docs/reference/http.md
go run ./cmd/pentad reference >docs/reference/cli.md
mapfile -t measured < <(git grep -l --untracked '"github.com/prometheus/client_golang/' -- '*.go' ':!*_test.go')
(cd tools && go test -vet=off ./metricsgen >&2)
.bin/metricsgen "${measured[@]}" >docs/reference/metrics.md
