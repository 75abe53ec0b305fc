#!/bin/sh
set -e

# The group must exist before the directories in /etc/pentad are unpacked.
getent group pentad >/dev/null || groupadd --system pentad
getent passwd pentad >/dev/null ||
	useradd --system --gid pentad --home-dir /var/lib/pentad --shell /usr/sbin/nologin pentad
# An administrator may have created the user with another group.
id -nG pentad | tr ' ' '\n' | grep -qx pentad || usermod --append --groups pentad pentad
