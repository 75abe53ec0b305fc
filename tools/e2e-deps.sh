#!/usr/bin/env bash
# Builds etcd, kube-apiserver, controllers, kube-proxy and CoreDNS from their modules, as one program, for tests with real
# clusters, and the conformance suite of the Multi-Cluster Services API. Nothing happens if both are up to date. PENTAD_E2E_DEPS is the folder for it, instead of one in the user's cache folder.
set -euo pipefail
cd "$(dirname "$0")/../e2e-multicluster/kube/parts"

# need COMMAND PACKAGE installs what is missing, if that is possible.
need() {
	if command -v "$1" >/dev/null || [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		return
	fi
	echo "$1 is missing: installing $2"
	apt-get install -y -q "$2" || { apt-get update -q && apt-get install -y -q "$2"; } ||
		echo "$2 could not be installed: install it by hand, then try again" >&2
}
need nft nftables
need socat socat # this and what follows: the pods of the conformance suite
need nc netcat-openbsd
need nslookup bind9-dnsutils

folder=${PENTAD_E2E_DEPS:-${XDG_CACHE_HOME:-$HOME/.cache}/pentad/e2e}
mkdir -p "$folder"
# Go would build both again for other flags, or after its cache was cleaned. Neither module imports Pentad, so their own files decide.
sources=$({ go env GOVERSION GOARCH && cat ./*.go go.{mod,sum} ../../conformance/{*.go,go.mod,go.sum}; } | cksum)
if [ -e "$folder/parts" ] && [ -e "$folder/conformance" ] && [ "$(cat "$folder/sources" 2>/dev/null)" = "$sources" ]; then
	exit 0
fi
rm -f "$folder/sources"
all=$(go list -deps . | wc -l)
[ -e "$folder/parts" ] || echo "building the software of Kubernetes clusters, $all packages: 10 to 30 minutes from an empty cache"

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
go build -v -buildvcs=false -ldflags='-s -w' -o "$folder/parts" . 2>&1 | progress
cd ../../conformance
go test -c -v -buildvcs=false -ldflags='-s -w' -o "$folder/conformance" . 2>&1 | progress
echo "$sources" >"$folder/sources"
