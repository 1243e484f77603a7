#!/bin/sh
# Builds release 0.1.0 from this repository's history and upgrades it to SERVER under load.
#   upgrade_from_release.sh SERVER WORK_DIRECTORY
set -eu
server=$(realpath "$1")
mkdir -p "$2"
work=$(realpath "$2")
cd "$(dirname "$0")/../.."
git archive --output "$work/source.tar" c01cbfe
tar -xf "$work/source.tar" -C "$work"
cmake -S "$work" --preset release -DCONCLAVE_SERVER_ONLY=ON -DCONCLAVE_TESTS=OFF -DCMAKE_UNITY_BUILD=ON
cmake --build "$work/build" --target conclave -j "$(nproc)"
HISTORY_CHECK=$(dirname "$server")/../tests/history_check
export HISTORY_CHECK
exec python3 -B tests/cluster/upgrade_test.py "$work/build/bin/conclave" "$server"
