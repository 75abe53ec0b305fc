#!/usr/bin/env bash
# Runs gofmt, staticcheck and vet on all code, golangci-lint on new code, and checks the import walls. It needs only Go and git.
# lint-scripts.sh checks the other languages.
set -euo pipefail
cd "$(dirname "$0")/.."

unformatted=$(git ls-files '*.go' | xargs gofmt -l)
if [ -n "$unformatted" ]; then
	printf 'not gofmt-ed (run gofmt -w on them):\n%s\n' "$unformatted" >&2
	exit 1
fi
if git grep -n -E '^(<{7}|>{7}) ' >&2; then
	echo 'these lines are markers of a merge conflict: resolve it' >&2
	exit 1
fi

mkdir -p .bin
tools/new-code.sh >.bin/new-code.patch
awk -f tools/sleeps.awk .bin/new-code.patch >&2

# One run covers the files of Linux's build tags, except process/planted/off.go, which only has a constant.
(cd tools && go build -o ../.bin/lint ./lint)
.bin/lint -tags planted,e2e,mosn,dubbo ./...

# Three of the standard linters have just checked all code, old and new. They are the slow ones, so they don't run a second time.
golangci=$(tools/program.sh golangci-lint)
lint_new() { GOGC=400 GOMEMLIMIT=3GiB "$golangci" run --disable govet,staticcheck,unused --new-from-patch .bin/new-code.patch "$@"; }
lint_new ./...

# Files for other systems replace those for Linux, so their packages need runs of their own.
directories() { xargs -n 1 dirname | sort -u | sed 's|^|./|'; }
mapfile -t packages < <(git grep --untracked -l '^//go:build.* portable' -- '*.go' | directories)
lint_new --build-tags portable --tests=false "${packages[@]}"
for platform in darwin/arm64 windows/amd64; do
	mapfile -t packages < <(git ls-files --cached --others --exclude-standard "*_${platform%/*}.go" | directories)
	GOOS=${platform%/*} GOARCH=${platform#*/} lint_new --tests=false "${packages[@]}"
done

go test -count=1 -vet=off -run 'Walls|Breach' .
# This module imports Pentad's packages, so it needs go mod tidy when they get a new dependency.
go list -C ops/bench/etcd-api -deps . >/dev/null
