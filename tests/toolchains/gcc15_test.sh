#!/bin/sh
# The server, conclavectl and the SDK with GCC 15 and current protobuf, Abseil and Boost, without a warning.
# shellcheck source=tests/toolchains/common.sh
. "$(dirname "$0")/common.sh"
# conda-forge lacks some of the server's libraries, so the compiler also sees the machine's, after its own.
architecture=$(gcc -print-multiarch)
system="--sysroot=/ -idirafter /usr/include/$architecture -B/usr/lib/$architecture"
export CC="$prefix/bin/x86_64-conda-linux-gnu-gcc" CXX="$prefix/bin/x86_64-conda-linux-gnu-g++"
export CFLAGS="$system" CXXFLAGS="$system -isystem $prefix/include"
LDFLAGS="$LDFLAGS -Wl,-rpath-link,/usr/lib/$architecture"
set -- "-DCMAKE_PREFIX_PATH=$prefix;$work/installed" "-DCMAKE_LIBRARY_ARCHITECTURE=$architecture"

rm -rf "$work/installed"
configure products "$top" -DCONCLAVE_PRODUCTS_ONLY=ON -DCONCLAVE_CONSOLE=OFF -DCMAKE_COMPILE_WARNING_AS_ERROR=ON "$@"
build products
"$cmake" --install "$work/products" --prefix "$work/installed" >/dev/null
check_private_symbols "$work/installed"
configure application "$here/application" "$@"
build application
run_samples application "$work/installed/bin/conclave"
export PYTHONPATH="$top/tests/cluster"
python3 "$top/tests/package/tutorial_test.py" "$work/installed/bin"
python3 "$top/tests/cluster/services_test.py" "$work/installed/bin/conclave"
