#!/usr/bin/env bash
# Installs the programs for tests with real clusters, and the conformance suite of the Multi-Cluster Services API. Nothing happens if they
# are up to date. With micromamba, Kubernetes comes from conda-forge. Everything else is built from its module.
#   PENTAD_E2E_DEPS=FOLDER        install into this folder, instead of one in the user's cache folder
#   PENTAD_E2E_KUBERNETES=source  build Kubernetes too, in the version of e2e-multicluster/kube/parts/go.mod
set -euo pipefail
. "$(dirname "$0")/need.sh"
cd "$(dirname "$0")/../e2e-multicluster/kube/parts"

need_program nft nftables
need_program socat socat # this and what follows: the pods of the conformance suite
need_program nc netcat-openbsd
need_program nslookup bind9-dnsutils

folder=$deps
mkdir -p "$folder"

# The etcd and the CoreDNS of conda-forge are too old: this CoreDNS must know ServiceImports.
version=1.34.3
kubernetes=$folder/kubernetes-$version
if [ "${PENTAD_E2E_KUBERNETES:-}" = source ] || ! command -v micromamba >/dev/null; then
	kubernetes=''
elif [ ! -e "$kubernetes/installed" ]; then
	echo "installing Kubernetes $version from conda-forge, about 100 MB"
	rm -rf "$kubernetes"
	if micromamba create --quiet --yes --prefix "$kubernetes" --override-channels --channel conda-forge "kubernetes-server=$version"; then
		touch "$kubernetes/installed"
	else
		echo "Kubernetes could not be installed: building it instead" >&2
		kubernetes=''
	fi
fi

# Go would build the programs again for other flags, or after its cache was cleaned. Neither module imports Pentad, so their own files decide.
sources=$({ echo "$kubernetes" && go env GOVERSION GOARCH && cat ./*.go kubernetes/*.go go.{mod,sum} ../../conformance/{*.go,go.mod,go.sum}; } | cksum)
if [ -e "$folder/programs/etcd" ] && [ -e "$folder/conformance" ] && [ "$(cat "$folder/sources" 2>/dev/null)" = "$sources" ]; then
	exit 0
fi
rm -f "$folder/sources"
packages=(.)
[ -n "$kubernetes" ] || packages+=(./kubernetes)
all=$(go list -deps "${packages[@]}" | wc -l)
echo "building the software of Kubernetes clusters, $all packages: about a minute for each hundred from an empty cache"

# go build -v prints the name of each package that it compiles. On a terminal one line counts them, elsewhere every hundredth is a line.
progress() {
	local done=0 name start=$SECONDS
	while read -r name; do
		if [[ $name == *' '* || $name != */* && $name != [a-z]* ]]; then
			printf '%s\n' "$name" # a message
			continue
		fi
		done=$((done + 1))
		if [ -t 1 ]; then
			printf '\r%d of at most %d packages, %d:%02d %-60.60s' "$done" "$all" $(((SECONDS - start) / 60)) $(((SECONDS - start) % 60)) "$name"
		elif [ $((done % 100)) = 0 ]; then
			printf '%d of at most %d packages, %d:%02d\n' "$done" "$all" $(((SECONDS - start) / 60)) $(((SECONDS - start) % 60))
		fi
	done
	[ ! -t 1 ] || [ "$done" = 0 ] || echo
}
go build -v -buildvcs=false -ldflags='-s -w' -o "$folder/" "${packages[@]}" 2>&1 | progress
mkdir -p "$folder/programs"
for name in etcd coredns; do
	ln -sfn ../parts "$folder/programs/$name"
done
for name in kube-apiserver kube-controller-manager kube-proxy; do
	program=../kubernetes
	[ -z "$kubernetes" ] || program=../kubernetes-$version/bin/$name
	ln -sfn "$program" "$folder/programs/$name"
done
cd ../../conformance
go test -c -v -vet=off -buildvcs=false -ldflags='-s -w' -o "$folder/conformance" . 2>&1 | progress
echo "$sources" >"$folder/sources"
