#!/usr/bin/env bash
# Runs gofmt, and staticcheck with the analyzers of go vet, and checks the import walls. It needs only Go.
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
# One run covers the files of all build tags, except process/planted/off.go, which only has a constant.
(cd tools && go build -o ../.bin/lint ./lint)
.bin/lint -tags planted,e2e,mosn,dubbo ./...
go test -count=1 -vet=off -run 'Walls|Breach' .
# This module imports Pentad's packages, so it needs go mod tidy when they get a new dependency.
go list -C ops/bench/etcd-api -deps . >/dev/null
