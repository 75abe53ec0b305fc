#!/usr/bin/env bash
# Renders the charts and manifests that some public Go modules ship, once, and prints the directory that has them.
# Each NAME.yaml is for the namespace NAME. Nothing is built.
set -euo pipefail
. "$(dirname "$0")/need.sh"

directory=$deps/manifests-$(cksum <"$0" | cut -d ' ' -f 1)

# source_of MODULE prints the directory of a module.
source_of() {
	go mod download "$1"
	echo "$(go env GOMODCACHE)/$1"
}

# render NAME MODULE PATH FLAG... renders the chart at PATH in MODULE.
render() {
	"$helm" template "$1" "$(source_of "$2")/$3" --namespace "$1" --include-crds --kube-version 1.34.0 "${@:4}" >"$1.yaml"
}

# copy NAME MODULE PATTERN joins the files that match PATTERN in MODULE.
copy() {
	local root file
	root=$(source_of "$2")
	for file in "$root"/$3; do
		printf '\n---\n'
		cat "$file"
	done >"$1.yaml"
}

if [ ! -e "$directory/installed" ]; then
	echo "rendering public charts"
	helm=$("$(dirname "$0")/helm.sh" 4)
	rm -rf "$directory"
	mkdir -p "$directory"
	cd "$directory"
	render cert-manager github.com/cert-manager/cert-manager@v1.21.3 deploy/charts/cert-manager --set crds.enabled=true
	render descheduler sigs.k8s.io/descheduler@v0.36.0 charts/descheduler
	render external-dns sigs.k8s.io/external-dns@v0.21.0 charts/external-dns
	render ingress-nginx k8s.io/ingress-nginx@v0.0.0-20240708192948-52c50467d67d charts/ingress-nginx
	render kubefed sigs.k8s.io/kubefed@v0.10.0 charts/kubefed
	render metrics-server sigs.k8s.io/metrics-server@v0.8.1 charts/metrics-server
	render sealed-secrets github.com/bitnami-labs/sealed-secrets@v0.40.0 helm/sealed-secrets
	render seaweedfs github.com/seaweedfs/seaweedfs@v0.0.0-20261109003541-7506e5f91cd6 k8s/charts/seaweedfs \
		--set 'filer.s3.enabled=true,filer.s3.createBuckets[0].name=orders'
	copy argo-rollouts github.com/argoproj/argo-rollouts@v1.8.3 manifests/install.yaml
	copy gateway-api sigs.k8s.io/gateway-api@v1.5.1 'config/crd/standard/*.yaml'
	copy metallb-system go.universe.tf/metallb@v0.16.2 config/manifests/metallb-native.yaml
	touch installed
fi >&2
echo "$directory"
