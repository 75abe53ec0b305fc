#!/usr/bin/env bash
# Prints the path of etcd's executable. The first run as root installs Debian's package.
set -euo pipefail
. "$(dirname "$0")/../need.sh"

need etcd-server etcd
command -v etcd || {
	echo "etcd is missing: install the package etcd-server, then try again." >&2
	exit 1
}
