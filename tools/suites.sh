#!/usr/bin/env bash
# Prints names of suites from suites.txt, one on each line.
#   tools/suites.sh                 all of them
#   tools/suites.sh changed [BASE]  those that the changes since this branch left BASE need, committed or not
set -euo pipefail
cd "$(dirname "$0")/.."

rows() { grep -E '^[a-z]' tools/suites.txt; }

if [ "${1:-}" != changed ]; then
	rows | cut -d ' ' -f 1 | uniq
	exit
fi

base=${2:-$(git rev-parse --verify --quiet origin/main || echo main)}
fork=$(git merge-base "$base" HEAD 2>/dev/null) || {
	echo "BASE: $base is not a commit that shares history with HEAD. Name the branch that this change is for." >&2
	exit 2
}

# pathspecs PATH... prints the pathspecs that the paths of a row stand for.
pathspecs() {
	local path
	for path; do
		case $path in
		@*) git grep --untracked -l "^func ${path#@}" -- '*_test.go' | sed 's|[^/]*$|*.go|; s|^|:(glob)|' || true ;;
		*) echo "$path" ;;
		esac
	done
}

rows | while read -ra row; do
	mapfile -t paths < <(pathspecs "${row[@]:1}")
	# Without renames, a moved file counts in both places.
	changed=$(git diff --name-only --no-renames "$fork" -- "${paths[@]}" && git ls-files --others --exclude-standard -- "${paths[@]}")
	if grep -qvE '^$|/DESIGN\.md$' <<<"$changed"; then echo "${row[0]}"; fi
done | uniq
