#!/bin/sh
# Prints Pentad's version, which process/version.go states.
sed -n 's/^const release = "\(.*\)"$/\1/p' "$(dirname "$0")/../process/version.go"
