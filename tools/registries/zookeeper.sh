#!/usr/bin/env bash
# Prints the class path of ZooKeeper's server. As root, the first run installs Debian's package, and Java with it.
#   PENTAD_ZOOKEEPER=CLASSPATH  use this class path instead, such as 'apache-zookeeper/lib/*'
set -euo pipefail
. "$(dirname "$0")/../need.sh"

if [ -z "${PENTAD_ZOOKEEPER:-}" ]; then
	PENTAD_ZOOKEEPER=/usr/share/java/zookeeper.jar
	installed() { [ -e "$PENTAD_ZOOKEEPER" ] && command -v java >/dev/null; }
	need zookeeper installed
	installed || {
		echo "ZooKeeper could not be installed: install zookeeper 3.6 or later and Java, or name a class path in PENTAD_ZOOKEEPER" >&2
		exit 1
	}
fi
echo "$PENTAD_ZOOKEEPER"
