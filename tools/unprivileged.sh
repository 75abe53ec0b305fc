#!/usr/bin/env bash
# unprivileged.sh COMMAND... runs a command as a user without root, in the root of the repository.
# Started by root, it runs the command as nobody, with a copy of the work tree and of Go's caches, and removes them afterwards.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# != 0 ] || { echo "usage: $0 COMMAND..." >&2; exit 2; }

unset CI                # tests that need root are skipped, as for any user
export GOFLAGS=-count=1 # cached results may be root's
[ "$(id -u)" = 0 ] || exec "$@"

# The script starts again in a mount namespace, so that its mounts are gone before the files are removed.
if [ -z "${PENTAD_UNPRIVILEGED_HOME:-}" ]; then
	home=$(mktemp -d /var/tmp/pentad-XXXX)
	trap 'rm -rf "$home"' EXIT
	PENTAD_UNPRIVILEGED_HOME=$home unshare --mount tools/unprivileged.sh "$@"
	exit
fi
home=$PENTAD_UNPRIVILEGED_HOME group=$(id -g nobody)

# lend VARIABLE gives the user a copy of one of Go's caches. With an overlay, only the files that change are really copied.
lend() {
	local original copy=$home/$1
	original=$(go env "$1")
	mkdir -p "$copy"{,.upper,.work}
	export "$1=$copy"
	[ -d "$original" ] || return 0

	mount -t overlay -o "lowerdir=$original,upperdir=$copy.upper,workdir=$copy.work,metacopy=on" overlay "$copy" || {
		echo "copying $original instead" >&2
		cp -a --reflink=auto "$original/." "$copy"
	}
	# The sources of modules are read-only, so they can keep their owner.
	find "$copy" ! -perm -u+w -prune -o -exec chown -h "nobody:$group" {} +
}

git clone --quiet --no-hardlinks --no-checkout . "$home/pentad"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$home/pentad"
git -C "$home/pentad" add --all
mkdir "$home"/{GOCACHE,GOMODCACHE}
chown -hR "nobody:$group" "$home"

GOPROXY=$(go env GOPROXY) GOSUMDB=$(go env GOSUMDB)
export GOPROXY GOSUMDB
lend GOCACHE
lend GOMODCACHE

cd "$home/pentad"
unset GOPATH GOENV "${!XDG_@}" "${!PENTAD_@}"
HOME=$home USER=nobody LOGNAME=nobody exec setpriv --reuid nobody --regid "$group" --clear-groups --no-new-privs "$@"
