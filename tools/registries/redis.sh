#!/usr/bin/env bash
# Prints the path of Redis' server. As root, the first run installs Debian's package.
#   PENTAD_REDIS=FILE  use this executable instead
set -euo pipefail
. "$(dirname "$0")/../need.sh"

if [ -z "${PENTAD_REDIS:-}" ]; then
	need redis-server redis-server
	PENTAD_REDIS=$(command -v redis-server) || {
		echo "Redis could not be installed: install redis-server 7 or later, or name an executable in PENTAD_REDIS" >&2
		exit 1
	}
fi
echo "$PENTAD_REDIS"
