#!/bin/sh
# package_test.sh BUILD_FOLDER CXX TRANSPORT: installs the SDK into a temporary folder and builds programs against it that
# know nothing of this tree: samples in C++ and C over find_package, one over pkg-config, some that use cpprestsdk, Boost or
# OpenSSL themselves beside the SDK, and each public header alone.
set -eu
build=$1 cxx=$2 transport=$3
here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
work=$(mktemp -d -p "$PWD")
trap 'rm -rf "$work"' EXIT
export LD_LIBRARY_PATH=

cmake --install "$build" --component sdk --prefix "$work/prefix" >"$work/install.log"
cmake -S "$here/consumer" -B "$work/build" -G Ninja -DCMAKE_PREFIX_PATH="$work/prefix" -DCMAKE_CXX_COMPILER="$cxx" \
  -DCONCLAVE_SAMPLES="$top/samples" -DCONCLAVE_TRANSPORT="$transport" >"$work/configure.log" || { cat "$work/configure.log"; exit 1; }
cmake --build "$work/build"

# A program without a server says so and ends; all its libraries are found.
cd "$work/build"
for program in with_cpprest with_documents with_shared; do
  ./$program || { echo "$program: exit status $?"; exit 1; }
done
for program in with_openssl_sdk with_openssl_sdk_shared; do
  for first in sdk application; do
    ./$program $first || { echo "$program $first: exit status $?"; exit 1; }
  done
done
if [ "$transport" = beast ]; then
  ./with_boost || { echo "with_boost: exit status $?"; exit 1; }
  find "$work/prefix" -name 'libconclave*.a' -exec python3 -B "$here/private_symbols.py" {} +
fi

configure_service() {
  cmake -S "$here/service" -B "$work/service" -G Ninja -DCMAKE_PREFIX_PATH="$work/prefix" -DCMAKE_CXX_COMPILER="$cxx" "$@"
}
if configure_service -DCONCLAVE_COMPONENTS=ymal >"$work/unknown.log" 2>&1; then
  echo "an unknown component was accepted"
  exit 1
fi
grep -q 'component "ymal" does not exist' "$work/unknown.log" || { cat "$work/unknown.log"; exit 1; }
configure_service -DCONCLAVE_COMPONENTS=testing
cmake --build "$work/service"
"$work/service/service" "$build/bin/conclave" | diff "$here/service/expected.txt" -

# The SDK's copy of nlohmann/json shares no symbol with an application's copy.
find "$work/prefix" -name 'libconclave*.a' -exec nm -C {} + >"$work/symbols" 2>/dev/null
grep -q 'conclave_nlohmann::' "$work/symbols"
if grep -E '(^|[^_])nlohmann::' "$work/symbols"; then exit 1; fi

libraries=$(dirname "$(find "$work/prefix" -name libconclave.so)")
export PKG_CONFIG_PATH="$libraries/pkgconfig"
"$cxx" -std=c++20 "$here/consumer/with_shared.cc" -o "$work/by_pkg_config" \
  $(pkg-config --cflags --libs conclave)
LD_LIBRARY_PATH="$libraries" "$work/by_pkg_config"

# Only our own symbols leave the shared library.
foreign=$(nm -D --defined-only "$libraries/libconclave.so" | awk '{print $3}' | grep -v 8conclave2v1 || true)
[ -z "$foreign" ] || { echo "the shared library exports what is not its own:"; echo "$foreign" | head; exit 1; }

cd "$work/prefix/include"
: >empty.cc
ls conclave/*.h | grep -v -e spdlog.h -e asio.h | xargs -P "$(nproc)" -I '{}' \
  ${CMAKE_CXX_COMPILER_LAUNCHER:-} "$cxx" -std=c++20 -Wall -Wextra -Wpedantic -Werror -fsyntax-only -I. -include '{}' -c empty.cc
"$cxx" -std=c++20 -Wall -Wextra -Wpedantic -Werror -fno-exceptions -fsyntax-only -I. -include conclave/conclave.h -x c++ /dev/null
for header in conclave/*.h; do
  "$cxx" -std=c++17 -fsyntax-only -I. -include "$header" -x c++ /dev/null 2>"$work/errors" || true
  errors=$(grep -c ': error: ' "$work/errors" || true)
  if [ "$errors" != 1 ] || ! grep -q 'requires C++20' "$work/errors"; then
    echo "$header gives $errors errors with C++17 instead of one clear one"
    exit 1
  fi
done
echo "package: ok"
