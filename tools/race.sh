#!/usr/bin/env bash
# Runs each test once. Concurrent code runs under the race detector. The tests whose first line says so (process/suite) run without it.
# All builds can break rules (process/planted). The arguments are more flags for go test.
#   PART=computing  only the tests that a busy machine cannot disturb: single-threaded packages, and the simulation without the detector
#   PART=waiting    only the others
#   PART=detector   only those that run under the race detector
#   PACKAGES=...    only these packages, named as for go test
set -euo pipefail
cd "$(dirname "$0")/.."
[[ ${PART:-} =~ ^(computing|waiting|detector|)$ ]] || { echo "PART=$PART: must be computing, waiting or detector; leave it out for all" >&2; exit 2; }

# In a bubble of testing/synctest, two threads that use channels of timers at the same time share one context of the race detector,
# and crash it (golang/go#78156). So packages with bubbles run on one thread, unless each file with bubbles sets that itself.
# The race detector still checks the order of events.
read -ra patterns <<<"${PACKAGES:-./...}"
listed=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' "${patterns[@]}")
[ -n "$listed" ] || { echo "PACKAGES=${patterns[*]}: these packages have no tests" >&2; exit 2; }
concurrent=() bubbles=() single=()
while read -r folder; do
	if grep -qsw suite.SingleThreadedPackage "$folder/main_test.go"; then
		single+=("$folder")
	elif [ -n "$(git grep --untracked -l '"testing/synctest"' -- ":(glob)$folder/*_test.go" | xargs -r grep -LF 'runtime.GOMAXPROCS(1)')" ]; then
		bubbles+=("$folder")
	else
		concurrent+=("$folder")
	fi
done <<<"$listed"

# The tests of the other packages that run without the race detector: lines with folder and name.
without=$(git grep --untracked -lE '\bsuite\.(Planted|SingleThreaded|NoRace)\(' -- '*_test.go' | while read -r file; do
	awk -v folder="$PWD/$(dirname "$file")" '
		/^func (Test|Fuzz)/ { name = $2; sub(/\(.*/, "", name); first = FNR + 1 }
		/^\t*suite\.(Planted|SingleThreaded|NoRace)\(/ {
			if (FNR != first) {
				print FILENAME ":" FNR ": this must be the first line of a test, or make test RACE=1 never runs the test" >"/dev/stderr"
				exit 1
			}
			print folder, name
		}' "$file" || exit 1
done)
names=$(cut -d ' ' -f 2 <<<"$without" | sort -u | paste -sd '|')
packages=() simulation=()
for folder in "${concurrent[@]}" "${bubbles[@]}"; do
	if [ "$folder" = "$PWD/federation/sim" ]; then
		simulation+=("$folder")
	elif grep -qF "$folder " <<<"$without"; then
		packages+=("$folder")
	fi
done

if [ "${PART:-}" != computing ]; then
	echo "under the race detector"
	[ ${#concurrent[@]} = 0 ] || CGO_ENABLED=1 go test -race -tags planted "$@" "${concurrent[@]}"
	[ ${#bubbles[@]} = 0 ] || CGO_ENABLED=1 go test -race -tags planted "$@" -cpu 1 "${bubbles[@]}"
fi
if [[ ${PART:-} =~ ^(waiting|)$ && ${#packages[@]} != 0 ]]; then
	echo "without the race detector"
	go test -tags planted "$@" -run "^($names)\$" "${packages[@]}"
fi
if [[ ${PART:-} =~ ^(computing|)$ ]]; then
	echo "tests that only compute, without the race detector"
	[ ${#single[@]} = 0 ] || go test -tags planted "$@" "${single[@]}"
	[ ${#simulation[@]} = 0 ] || go test -tags planted "$@" -run "^($names)\$" "${simulation[@]}"
fi
