#!/usr/bin/env bash
# program.sh NAME prints the path of a pinned program for lint or releases. The first run installs it: from conda-forge with
# micromamba, and otherwise from its Go module.
set -euo pipefail
. "$(dirname "$0")/need.sh"

name=${1:-} prebuilt=true
case $name in
actionlint) version=1.7.12 module=github.com/rhysd/actionlint ;;
golangci-lint) version=2.12.2 module=github.com/golangci/golangci-lint/v2 ;;
govulncheck) version=1.11.0 module=golang.org/x/vuln prebuilt=false ;;
nfpm) version=2.46.3 module=github.com/goreleaser/nfpm/v2 prebuilt=false ;;
syft) version=1.44.0 module=github.com/anchore/syft ;;
*) echo "usage: $0 actionlint|golangci-lint|govulncheck|nfpm|syft" >&2; exit 2 ;;
esac

from_conda() {
	$prebuilt && command -v micromamba >/dev/null &&
		micromamba create --quiet --yes --no-deps --prefix "$1" --override-channels --channel conda-forge "$name=$version"
}

program=$deps/$name-$version/$name
if [ ! -e "$program" ]; then
	echo "installing $name $version"
	mkdir -p "$(dirname "$program")"

	# The executable gets its name only when it is complete, because another run may install it at the same time.
	new=$(mktemp -d "$program-XXXXXX")
	trap 'rm -rf "$new"' EXIT
	from_conda "$new/prefix" || env -u GOOS -u GOARCH GOBIN="$new/prefix/bin" go install "$module/cmd/$name@v$version"
	mv -f "$new/prefix/bin/$name" "$program"
fi >&2
echo "$program"
