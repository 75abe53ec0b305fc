#!/usr/bin/env bash
# Prints the path of r-nacos, an independent server for the protocols of Nacos. The first run builds it from crates.io.
#   PENTAD_NACOS=FILE  use this executable instead
set -euo pipefail
. "$(dirname "$0")/../need.sh"

version=0.8.8
folder=$deps/rnacos-$version
if [ -z "${PENTAD_NACOS:-}" ]; then
	PENTAD_NACOS=$folder/bin/rnacos
	if [ ! -e "$PENTAD_NACOS" ]; then
		echo "building r-nacos $version, which takes some minutes"
		# The tests don't need a fast server, and optimisation would take most of the build's time. Only the hash of passwords is optimised.
		CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 CARGO_PROFILE_RELEASE_DEBUG=false \
			cargo install --quiet --locked --jobs 1 --config profile.release.package.blowfish.opt-level=3 --config profile.release.package.bcrypt.opt-level=3 \
			--root "$folder" --target-dir "$folder.build" --version "$version" rnacos || {
			echo "r-nacos could not be built: it needs Rust's cargo and a C compiler. Or name an executable in PENTAD_NACOS."
			exit 1
		}
		rm -rf "$folder.build"
	fi >&2
fi
echo "$PENTAD_NACOS"
