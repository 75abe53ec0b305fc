#!/usr/bin/env bash
# Prints the path of a folder with gRPC for Python, Node and Java, in the subfolders python, node and java. The first run installs them,
# and as root also the languages and Debian's older gRPC for Python.
#   PENTAD_GRPC=FOLDER  use this folder instead
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/need.sh

if [ -n "${PENTAD_GRPC:-}" ]; then
	echo "$PENTAD_GRPC"
	exit
fi

need python3-pip python3 -m pip
need npm npm
need default-jdk-headless javac
need maven mvn
need python3-grpcio /usr/bin/python3 -c 'import grpc'
# With nss_wrapper, a test gives one process a hosts file of its own.
# shellcheck disable=SC2016 # the inner shell expands it
need libnss-wrapper sh -c '[ -z "$(LD_PRELOAD=libnss_wrapper.so /bin/true 2>&1)" ]'

pom=e2e-multicluster/dataplanes/testdata/pom.xml
for_python() { PIP_ROOT_USER_ACTION=ignore python3 -m pip install --quiet --only-binary :all: --target "$1" grpcio==1.86.1; }
for_node() { npm install --silent --no-audit --no-fund --prefix "$1" @grpc/grpc-js@1.14.7 @grpc/grpc-js-xds@1.14.1; }
for_java() { mvn --batch-mode --quiet --file "$pom" dependency:copy-dependencies -DoutputDirectory="$1"; }

# Other versions get another folder. grpcio is compiled for one version of Python.
folder=$deps/grpc-$({ declare -f for_python for_node; cat "$pom"; python3 --version || true; } | cksum | cut -d ' ' -f 1)
mkdir -p "$folder"
for language in python node java; do
	[ -e "$folder/$language" ] || {
		echo "installing gRPC for $language"
		rm -rf "$folder/$language.new"
		"for_$language" "$folder/$language.new" && mv "$folder/$language.new" "$folder/$language" ||
			echo "gRPC for $language could not be installed: Python needs pip, Node needs npm, and Java needs mvn"
	} >&2 &
done
wait
echo "$folder"
