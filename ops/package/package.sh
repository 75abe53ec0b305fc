#!/usr/bin/env bash
# package.sh PROGRAM VERSION OS/ARCH DIRECTORY packs a program and all that belongs to it into an archive, and for Linux also into
# a .deb and an .rpm. Equal sources give equal files. With QUICK=1 it hardly compresses the archive, which saves tests some time.
set -euo pipefail
umask 022
mkdir -p "$4"
program=$(realpath "$1") out=$(realpath "$4")
export VERSION=$2 GOOS=${3%/*} GOARCH=${3#*/}
cd "$(dirname "$0")/../.."

[[ $(tar --version) == *'GNU tar'* ]] || { echo "GNU tar is missing: install it as tar, then try again." >&2; exit 1; }
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
level=9
[ -z "${QUICK:-}" ] || level=1

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
name=pentad-$VERSION-$GOOS-$GOARCH
export FILES=$scratch/$name
doc=$FILES/share/doc/pentad

install -D -m 755 "$program" "$FILES/bin/pentad$(go env GOEXE)"
install -D -m 644 -t "$FILES/share/pentad" ops/package/{alerts.yaml,dashboard.json}
[ "$GOOS" != linux ] || install -D -m 644 -t "$FILES/lib/systemd/system" ops/package/systemd/*.service
[ "$GOOS" != linux ] || install -m 644 -t "$FILES/share/pentad" ops/package/needrestart.conf
git ls-files docs '*.md' unitization/fence/webhook/doc.go | while read -r file; do install -D -m 644 "$file" "$doc/$file"; done
ops/package/licences.sh >"$doc/copyright"
find "$FILES" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +

if [ "$GOOS" = windows ]; then
	archive=$out/$name.zip
	rm -f "$archive"
	(cd "$scratch" && find "$name" | LC_ALL=C sort | TZ=UTC zip -q -X "-$level" "$archive" -@)
else
	archive=$out/$name.tar.gz
	tar --sort=name --format=gnu --owner=0 --group=0 --numeric-owner -C "$scratch" -cf - "$name" | gzip -n "-$level" >"$archive"
fi
echo "created archive: $archive"

if [ "$GOOS" = linux ]; then
	nfpm=$(tools/program.sh nfpm)
	for format in deb rpm; do
		"$nfpm" package --config ops/package/nfpm.yaml --packager $format --target "$out" | sed '/^using /d'
	done
fi
