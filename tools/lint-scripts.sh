#!/usr/bin/env bash
# Lints shell scripts with shellcheck, GitHub workflows with actionlint, Python with ruff, and JavaScript with ESLint. mypy and
# TypeScript check the types of all source outside testdata. The first run installs them.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

need shellcheck shellcheck
need python3-pip python3 -m pip
need npm npm
for program in shellcheck python3 npm; do
	command -v $program >/dev/null || { echo "$program is missing: install it, then try again." >&2; exit 1; }
done

from_python=(ruff==0.17.8 mypy==2.5.0)
from_node=(eslint@9.39.1 @eslint/js@9.39.1 globals@16.5.0 typescript@5.9.3 @types/node@20.19.25)
linters=$deps/linters-$(echo "${from_python[*]} ${from_node[*]} $(python3 --version)" | cksum | cut -d ' ' -f 1)
if [ ! -e "$linters" ]; then
	echo "installing the linters for Python and JavaScript"
	rm -rf "$linters.new"
	PIP_ROOT_USER_ACTION=ignore python3 -m pip install --quiet --only-binary :all: --target "$linters.new" "${from_python[@]}"
	npm install --silent --no-audit --no-fund --prefix "$linters.new" "${from_node[@]}"
	mv "$linters.new" "$linters"
fi
export PYTHONPATH=$linters NODE_PATH=$linters/node_modules PATH=$linters/bin:$linters/node_modules/.bin:$PATH

# each PATTERNS COMMAND... runs a command on the files that match some patterns of git, if there are any.
each() {
	local patterns
	read -ra patterns <<<"$1"
	git ls-files -z --cached --others --exclude-standard -- "${patterns[@]}" | xargs -0 -r "${@:2}"
}
javascript='*.js *.mjs *.cjs :!*.min.js'
source_only=':!*/testdata/* :!tools/eslint.config.cjs'

each '*.sh .ci/run :!*/testdata/*' shellcheck --external-sources --source-path SCRIPTDIR
actionlint=$(tools/program.sh actionlint)
each '.github/workflows/*' "$actionlint"
each '*.py' ruff check --quiet --no-cache --isolated --select E4,E7,E9,F,B
each "*.py $source_only" python3 -m mypy --strict --cache-dir "$linters/mypy-cache" --no-error-summary
each "$javascript" eslint --config tools/eslint.config.cjs --max-warnings 0
each "$javascript $source_only" tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 --module preserve \
	--typeRoots "$NODE_PATH/@types"
