#!/usr/bin/env bash
# Runs Eureka with options that make its start cheap. The arguments are Spring's, such as --server.port=8761 and --users=FOLDER.
here=$(dirname "$0")
exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms256m -Xmx512m "-XX:${ARCHIVE:-SharedArchiveFile}=$here/classes.jsa" -Xlog:disable \
	-Djdk.net.hosts.file=/etc/hosts -jar "$here/eureka.jar" "$@"
