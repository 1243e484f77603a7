#!/bin/sh
# Builds the wheel unless it is current, so that all CI stages test the same one: wheel.sh BUILD_DIR OUTPUT_DIR
set -eu
build=$(realpath "$1") output=$(realpath "$2")
cd "$(dirname "$0")/../../.."
inputs=$(find "$build/sdk/python/native/libconclave_python.so" sdk/python sdk/c/include packaging/notices.py \
  CMakeLists.txt LICENSE NOTICE -path sdk/python/tests -prune -o -type f -exec cksum {} +)
echo "$inputs" | cmp -s - "$output/inputs.txt" && exit 0
rm -f "$output/inputs.txt" "$output"/conclave_sdk-*.whl
sdk/python/build-wheel "$build" "$output"
parsers=$(python3 -m zipfile --list "$output"/conclave_sdk-*.whl | grep -o '/lib[a-z]*yaml')
[ "$parsers" = /libyaml ] || { echo "the wheel must bundle libyaml as its only YAML parser, but has: $parsers" >&2; exit 1; }
echo "$inputs" >"$output/inputs.txt"
