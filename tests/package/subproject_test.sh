#!/bin/sh
# Builds and runs tests/package/service with the SDK as a subproject, without the packages that only the server and the tests need.
#   subproject_test.sh SERVER_PROGRAM CXX
set -eu
server=$1 cxx=$2
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d -p "$PWD")
trap 'rm -rf "$work"' EXIT

set --
for package in cpprestsdk GTest Protobuf spdlog SQLite3 absl Python3; do
  set -- "$@" "-DCMAKE_DISABLE_FIND_PACKAGE_$package=ON"
done
cmake -S "$here/service" -B "$work" -G Ninja --no-warn-unused-cli -DCMAKE_CXX_COMPILER="$cxx" -DCMAKE_UNITY_BUILD=ON \
  -DCONCLAVE_SOURCE="SOURCE_DIR;$here/../.." "$@"
cmake --build "$work" -j 1
"$work/service" "$server" | diff "$here/service/expected.txt" -

built=$(find "$work" -name 'libconclave*' -printf '%f\n' | sort | xargs)
[ "$built" = "libconclave_sdk.a libconclave_testing.a" ] || { echo "built more than was linked: $built"; exit 1; }
