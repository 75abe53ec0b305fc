#!/usr/bin/env bash
# Compiles the program and the Go packages for users for another platform. It runs nothing, and keeps nothing.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ $# = 1 && $1 = */* ]] || { echo "usage: tools/cross-compile.sh OS/ARCH, such as darwin/arm64" >&2; exit 2; }
export CGO_ENABLED=0 GOOS=${1%/*} GOARCH=${1#*/}

read -ra packages <<<"$(tools/check-api.sh list)"
go build -trimpath -ldflags '-s -w' -o /dev/null ./cmd/pentad
go build -trimpath "${packages[@]}"
