# shellcheck shell=bash
# The tests and the drills of stores read this file after need.sh. It installs their database servers.

# Debian keeps the server's programs out of the PATH.
newest_postgres() { "$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1)" "$@"; }
need postgresql newest_postgres
need mariadb-server /usr/sbin/mariadbd

# from_conda NAME PACKAGE... installs packages from conda-forge once, and prints the directory with their programs.
from_conda() {
	local prefix=${deps:?}/$1
	# Under root, the servers run as other users, who can't enter root's cache directory.
	[ "$(id -u)" != 0 ] || prefix=${PENTAD_E2E_DEPS:-/opt/pentad-e2e}/$1
	if [ ! -e "$prefix/installed" ]; then
		if ! command -v micromamba >/dev/null; then
			echo "$1 is left out: install micromamba, or set PENTAD_POSTGRES_18_BIN and PENTAD_MYSQL_BIN to the directories of their programs" >&2
			[ "${CI:-}" != true ]
			return
		fi
		echo "installing $1 from conda-forge into $prefix" >&2
		micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "${@:2}" >&2 || return
		touch "$prefix/installed"
	fi
	echo "$prefix/bin"
}

# newer_databases finds the servers that Debian lacks. A variable stays empty if its server is left out.
newer_databases() {
	PENTAD_POSTGRES_18_BIN=${PENTAD_POSTGRES_18_BIN:-$(from_conda postgresql-18 postgresql=18)}
	PENTAD_MYSQL_BIN=${PENTAD_MYSQL_BIN:-$(from_conda mysql-8.4 mysql-server=8.4 mysql-client=8.4)}
	export PENTAD_MYSQL_BIN
}
