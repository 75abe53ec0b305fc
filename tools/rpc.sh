#!/usr/bin/env bash
# Prints the path of a folder with Dubbo, SOFARPC and the compiled program that tests use them with. The first run installs them, and as
# root also Java. If that fails, it prints nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

need default-jdk-headless javac
need maven mvn

sources=e2e-multicluster/dataplanes/testdata/rpc
folder=$deps/rpc-$(cat "$sources"/*.{xml,java} | cksum | cut -d ' ' -f 1)
[ -e "$folder" ] || {
	echo "installing Dubbo and SOFARPC"
	rm -rf "$folder.new"
	mvn --batch-mode --quiet --file "$sources/pom.xml" dependency:copy-dependencies -DoutputDirectory="$folder.new" &&
		javac -proc:none -cp "$folder.new/*" -d "$folder.new" "$sources"/*.java && mv "$folder.new" "$folder"
} >&2 || {
	echo "Dubbo and SOFARPC could not be installed: they need mvn, and Java 17 or later" >&2
	exit
}
echo "$folder"
