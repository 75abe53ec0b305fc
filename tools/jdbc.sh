#!/usr/bin/env bash
# Prints the path of a directory with JDBC drivers and the compiled client that tests use. The first run installs them.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

need default-jdk-headless javac
need maven mvn

sources=internal/foundation/deadpeer/testdata
dir=$deps/jdbc-$(cat "$sources"/*.{xml,java} | cksum | cut -d ' ' -f 1)
if [ ! -e "$dir" ]; then
	mvn --batch-mode --quiet --file "$sources/pom.xml" dependency:copy-dependencies -DoutputDirectory="$dir.new"
	javac -d "$dir.new" "$sources"/*.java
	mv "$dir.new" "$dir"
fi >&2
echo "$dir"
