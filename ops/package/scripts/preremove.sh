#!/bin/sh
set -e

# An upgrade stops nothing. For a removal, dpkg passes "remove", and rpm passes 0: the number of versions that remain.
case $1 in
remove | 0) if [ -d /run/systemd/system ]; then systemctl disable --now pentad-server pentad-agent pentad-relay; fi ;;
esac
