#!/usr/bin/env bash
# Prints a patch whose added lines are the Go code that is new since the base commit, committed or not. Files and blocks of lines that
# were only moved count as old.
#   PENTAD_LINT_BASE=COMMIT  use another base
set -euo pipefail
cd "$(dirname "$0")/.."

base=${PENTAD_LINT_BASE:-34ca3a8d}
git rev-parse --verify --quiet "$base^{commit}" >/dev/null || {
	echo "lint can't tell new code from old, because commit $base is not in this clone:" \
		"run git fetch --unshallow, or name another commit in PENTAD_LINT_BASE" >&2
	exit 1
}

# A copy of the index makes untracked files part of the patch.
index=$(mktemp)
trap 'rm -f "$index"' EXIT
cp -p "$(git rev-parse --git-path index)" "$index"
export GIT_INDEX_FILE=$index
git add --intent-to-add -- '*.go'

# git marks moved lines only by a colour. They are made blue here, and then turned into context.
escape=$'\e'
git -c color.diff.new=green -c color.diff.newMoved=blue diff --no-ext-diff --src-prefix=a/ --dst-prefix=b/ --unified=0 \
	--find-renames -l0 --color=always --color-moved=blocks "$base" -- '*.go' |
	sed -e "s/^$escape\[34m+/ /" -e "s/$escape\[[0-9;]*m//g"
