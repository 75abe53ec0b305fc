#!/usr/bin/env bash
# Runs every fuzz target for a while, one after another: tools/fuzz.sh 10s. With 0s, it only fills the build cache.
set -euo pipefail
cd "$(dirname "$0")/.."

# The fuzzer is guided by which code an input reaches. go test -fuzz compiles every package for that, also those of other modules, which
# takes longer than the short runs of CI. So they only see the code of Pentad, with the flag that go test gives the compiler.
guided=(-gcflags=pentad.dev/pentad/...=-d=libfuzzer)
if [ -n "${PENTAD_SOAK:-}" ]; then
	guided=(-fuzz .)
fi

readonly for_each=${1:-10s}
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT

# fuzz runs a target of a test binary. Go's fuzzer sometimes reports the end of its own time as a failure of the target ("context
# deadline exceeded", without an input that fails). Then the target runs again, up to three times in all.
fuzz() { # package binary target
	local output corpus
	corpus=$(go env GOCACHE)/fuzz/pentad.dev/pentad/$1 # as go test does
	for _ in 1 2 3; do
		if output=$(cd "$1" && "$2" -test.run '^$' -test.fuzz "^$3\$" -test.fuzztime "$for_each" -test.fuzzminimizetime 10x \
			-test.fuzzcachedir "$corpus" 2>&1); then
			printf '%s\n' "$output" | tail -n 2
			return
		fi
		if ! grep -q '^ *context deadline exceeded$' <<<"$output" || grep -q 'Failing input written' <<<"$output"; then
			break
		fi
		echo "the fuzzer reported the end of its time as a failure: trying again"
	done
	printf '%s\n' "$output" >&2
	return 1
}

packages=$(git grep -lE '^func Fuzz[A-Z]' -- '*_test.go' | xargs -n 1 dirname | sort -u)
for package in $packages; do
	binary=$programs/${package//\//-}.test
	go test -c -vet=off -ldflags=-w "${guided[@]}" -o "$binary" "./$package" # once for all targets of a package
	[ "$for_each" != 0s ] || continue
	targets=$("$binary" -test.list '^Fuzz')
	for target in $targets; do
		echo "fuzzing $target in $package for $for_each"
		fuzz "$package" "$binary" "$target"
	done
done
