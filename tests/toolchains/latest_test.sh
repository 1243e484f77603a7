#!/bin/sh
# The server, conclavectl and the SDK with the latest protobuf, Abseil and Boost, without a warning.
# shellcheck source=tests/toolchains/common.sh
. "$(dirname "$0")/common.sh"
# conda-forge lacks some of the server's libraries, so the compiler also sees the machine's, after conda-forge's.
export CXXFLAGS="-isystem $prefix/include"
set -- "-DCMAKE_PREFIX_PATH=$prefix;$work/installed"

rm -rf "$work/installed"
configure products "$top" -DCONCLAVE_PRODUCTS_ONLY=ON -DCONCLAVE_CONSOLE=OFF -DCMAKE_COMPILE_WARNING_AS_ERROR=ON "$@"
build products
cmake --install "$work/products" --prefix "$work/installed" >/dev/null
check_private_symbols "$work/installed"
configure application "$here/application" "$@"
build application
run_samples application "$work/installed/bin/conclave"
export PYTHONPATH="$top/tests/cluster"
python3 "$top/tests/package/tutorial_test.py" "$work/installed/bin"
python3 "$top/tests/cluster/services_test.py" "$work/installed/bin/conclave"
