#!/usr/bin/env bash
# Prints the path of Consul's executable, which has only the command `agent`. The first run builds it from its module.
# Consul's licence is the BUSL. It is a fixture of tests, and no part of Pentad.
# With the argument old, it prints the path of Consul 1.7.3, which micromamba installs from conda-forge.
#   PENTAD_CONSUL=FILE, PENTAD_OLD_CONSUL=FILE  use this executable instead
set -euo pipefail
cd "$(dirname "$0")/consul"
# shellcheck source=tools/need.sh
. ../../need.sh

if [ "${1:-}" = old ]; then
	prefix=$deps/consul-1.7.3
	if [ -z "${PENTAD_OLD_CONSUL:-}" ] && [ ! -e "$prefix/bin/consul" ]; then
		micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge consul=1.7.3 >&2 || {
			echo "Consul 1.7.3 could not be installed: install micromamba, or name an executable in PENTAD_OLD_CONSUL" >&2
			exit 1
		}
	fi
	echo "${PENTAD_OLD_CONSUL:-$prefix/bin/consul}"
	exit
fi

if [ -z "${PENTAD_CONSUL:-}" ]; then
	PENTAD_CONSUL=$deps/consul-$(cat main.go go.mod | cksum | cut -d ' ' -f 1)
	if [ ! -e "$PENTAD_CONSUL" ]; then
		all=$(go list -deps . | wc -l) built=0
		echo "building Consul, $all packages: about 6 processor minutes from an empty cache"
		mkdir -p "$deps"
		# go build -v prints the name of each package that it compiles. Lines with a space are messages.
		go build -v -buildvcs=false -ldflags='-s -w' -o "$PENTAD_CONSUL.$$" . 2>&1 | while read -r line; do
			if [[ $line == *' '* ]]; then
				echo "$line"
			elif ((++built % 100 == 0)); then
				echo "$built of at most $all packages"
			fi
		done
		mv "$PENTAD_CONSUL.$$" "$PENTAD_CONSUL"
	fi >&2
fi
echo "$PENTAD_CONSUL"
