#!/bin/sh
set -e

# The group must exist before the directories in /etc/pentad are unpacked.
getent passwd pentad >/dev/null ||
	useradd --system --user-group --home-dir /var/lib/pentad --shell /usr/sbin/nologin pentad
