#!/bin/sh
set -e

# dpkg keeps the group of a directory that already exists.
chgrp pentad /etc/pentad /etc/pentad/server /etc/pentad/agent /etc/pentad/relay
# Nothing is restarted or reloaded: the operator decides which server or keeper comes next.
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
