#!/usr/bin/env bash
# Fails if a program that uses the released Go packages could no longer compile. docs/guides/connect/go-sdk.md names the same packages.
# With the argument list, it only prints them.
set -euo pipefail
cd "$(dirname "$0")/.."

packages=(./client ./crds/{v1alpha1,answers} ./unitization/{guard,route,shed,permit,permit/stream,fence,fence/webhook}
	./xds-relay/bootstrap ./xds-relay/bootstrap/ipv4 ./e2e-multicluster/kube/...)
if [ "$*" = list ]; then
	echo "${packages[*]}"
	exit
fi

released=$(tools/released.sh source)
(cd tools && go test -vet=off ./apicheck && go build -o ../.bin/ ./apicheck)
.bin/apicheck "$released" . "${packages[@]}"
