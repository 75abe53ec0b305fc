#!/usr/bin/env bash
# Prints the path of a script that runs Netflix' Eureka server. The first run builds the application in the folder eureka with Maven.
set -euo pipefail
source=$(cd "$(dirname "$0")/eureka" && pwd)
# shellcheck source=tools/need.sh
. "$source/../../need.sh"

folder=$deps/eureka-$(find "$source" -type f | sort | xargs -d '\n' cat | cksum | cut -d' ' -f1)
if [ ! -e "$folder/done" ]; then
	need default-jdk-headless javac
	need maven mvn
	echo "building Eureka, which takes about a minute"
	rm -rf "$folder"
	mkdir -p "$deps"
	cp -r "$source" "$folder"
	MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" mvn --quiet --batch-mode --file "$folder/pom.xml" \
		resources:resources compiler:compile jar:jar dependency:copy-dependencies || {
		echo "Eureka could not be built: it needs Maven and Java 17 or later."
		exit 1
	}
	cp "$source/run.sh" "$folder/target"
	# One start without listening records the classes, so that later starts load them from an archive.
	ARCHIVE=ArchiveClassesAtExit JDK_JAVA_OPTIONS=-Dspring.context.exit=onRefresh "$folder/target/run.sh"
	touch "$folder/done"
fi >&2
echo "$folder/target/run.sh"
