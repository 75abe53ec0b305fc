# shellcheck shell=bash
# Scripts that install programs for tests read this file.

# Programs are installed once, into the user's cache folder, or into the folder in PENTAD_E2E_DEPS.
# shellcheck disable=SC2034 # the scripts that read this file use it
deps=${PENTAD_E2E_DEPS:-${XDG_CACHE_HOME:-$HOME/.cache}/pentad/e2e}

# need PACKAGE COMMAND... installs the Debian package, as root, if the command does not work. It writes only to the standard error.
need() {
	if ! "${@:2}" --version >/dev/null 2>&1 && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
		echo "installing $1"
		local install=(apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=600 "$1") # another suite may be installing
		"${install[@]}" || { apt-get update -q && "${install[@]}"; } || true
	fi >&2
}

# need_program PROGRAM PACKAGE is like need, for a program that has no flag --version.
need_program() { need "$2" sh -c "command -v $1"; }
