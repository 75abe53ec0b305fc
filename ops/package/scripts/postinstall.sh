#!/bin/sh
set -e

# dpkg keeps the group of a directory that already exists. Any group but root's is an administrator's choice.
for directory in /etc/pentad /etc/pentad/server /etc/pentad/agent /etc/pentad/relay; do
	[ "$(stat -L -c %g "$directory")" != 0 ] || chgrp pentad "$directory"
done
# Nothing is restarted or reloaded: the operator decides which server or keeper comes next.
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
