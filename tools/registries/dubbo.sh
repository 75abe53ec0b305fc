#!/usr/bin/env bash
# Prints the path of a folder with Dubbo, its registries, and the compiled program that tests use them with. The first run installs them, and
# as root also Java and Maven.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/need.sh

sources=agents/registry/dubbo/dubbotest/testdata
folder=$deps/dubbo-$(cat "$sources"/*.{xml,java} | cksum | cut -d ' ' -f 1)
if [ ! -e "$folder" ]; then
	need default-jdk-headless javac
	need maven mvn
	echo "installing Dubbo and Curator"
	rm -rf "$folder.new"
	mvn --batch-mode --quiet --file "$sources/pom.xml" dependency:copy-dependencies -DoutputDirectory="$folder.new"
	javac -proc:none -cp "$folder.new/*" -d "$folder.new" "$sources"/*.java
	mv "$folder.new" "$folder"
fi >&2
echo "$folder"
