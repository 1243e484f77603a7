#!/bin/sh
# Builds the config_reload sample of release 0.1.0 from this repository's history and publishes releases to it.
#   released_reloader.sh SERVER CONCLAVECTL WORK_DIRECTORY
set -eu
TEST_SERVER=$(realpath "$1")
TEST_CTL=$(realpath "$2")
mkdir -p "$3"
work=$(realpath "$3")
cd "$(dirname "$0")/../.."
git archive --output "$work/source.tar" c01cbfe
tar -xf "$work/source.tar" -C "$work"
cmake -S "$work" -B "$work/build" -G Ninja -DCMAKE_BUILD_TYPE=Unoptimized -DCMAKE_CXX_FLAGS_UNOPTIMIZED=-O0 \
  -DCONCLAVE_TESTS=OFF -DCMAKE_UNITY_BUILD=ON
cmake --build "$work/build" --target config_reload -j "$(nproc)"
export TEST_SERVER TEST_CTL PYTHONPATH="$PWD/tests/cluster"
exec python3 -B tests/ctl/released_reloader.py "$work/build/bin/config_reload"
