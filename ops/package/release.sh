#!/usr/bin/env bash
# release.sh VERSION DIRECTORY OS/ARCH... replaces DIRECTORY with all files of a release. make release calls it. It publishes nothing.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=$1 out=$2 platforms=("${@:3}")

fail() {
	echo "make release: $*" >&2
	exit 2
}

# A tag of an image can't have a "+", so build metadata is refused.
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]] || fail "VERSION: \"$version\" must look like 1.2.3 or 1.2.3-rc.1"
[ ${#platforms[@]} != 0 ] || fail "PLATFORMS is empty: name at least one, such as linux/amd64"
for platform in "${platforms[@]}"; do
	[[ $platform =~ ^(linux|darwin|windows)/(amd64|arm64)$ ]] ||
		fail "PLATFORMS: \"$platform\" must be linux, darwin or windows, followed by /amd64 or /arm64"
	[[ $platform != windows/* ]] || command -v zip >/dev/null || fail "zip is missing: install it, then try again"
done
helm=$(tools/helm.sh)
syft=$(tools/program.sh syft)

# Syft refuses to read below /dev/shm, where TMPDIR may be.
mkdir -p "$(dirname "$out")"
scratch=$(mktemp -d "$out-XXXXXX")
trap 'rm -rf "$scratch"' EXIT
files=$scratch/release
mkdir "$files"
build() { make --no-print-directory VERSION="$version" BIN="$scratch" "$@"; }

arches=()
for platform in "${platforms[@]}"; do
	GOOS=${platform%/*} GOARCH=${platform#*/} build package | grep --line-buffered -v '^created '
	mv "$scratch"/package/pentad[-_]* "$files"
	SYFT_CHECK_FOR_APP_UPDATE=false "$syft" scan "file:$scratch/package/pentad" --source-name pentad --source-version "$version" \
		--output "spdx-json=$files/pentad-$version-${platform/\//-}.spdx.json"
	[[ $platform != linux/* ]] || arches+=("${platform#*/}")
done

if [ ${#arches[@]} != 0 ]; then
	echo "building the image"
	build image ARCHES="${arches[*]}" PUSH= >/dev/null
	mv "$scratch/pentad-image.tar" "$files/pentad-$version-image.tar"
fi

"$helm" package ops/charts/*/ --version "$version" --app-version "$version" --destination "$files" >/dev/null
(cd "$files" && sha256sum pentad* >SHA256SUMS)

rm -rf "$out"
mv "$files" "$out"
printf '%s\n' "$out"/*
