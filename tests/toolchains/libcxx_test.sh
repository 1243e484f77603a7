#!/bin/sh
# The SDK and its tests with Clang and libc++, without a warning. They run against the server of the default build.
# shellcheck source=tests/toolchains/common.sh
. "$(dirname "$0")/common.sh"
# The machine's C libraries work with libc++, but its C++ libraries do not: GoogleTest is compiled, and spdlog used as headers.
system="--no-default-config --target=$(gcc -print-multiarch) --sysroot=/"
headers_only='-USPDLOG_COMPILED_LIB -USPDLOG_SHARED_LIB -UFMT_SHARED -DFMT_HEADER_ONLY'
export CC="$prefix/bin/clang" CXX="$prefix/bin/clang++" CFLAGS="$system" CXXFLAGS="$system -stdlib=libc++ $headers_only"

configure googletest /usr/src/googletest -DCMAKE_UNITY_BUILD=OFF "-DCMAKE_INSTALL_PREFIX=$work/installed"
build googletest install
configure sdk "$top" -DCMAKE_BUILD_TYPE=Checked -DCONCLAVE_CONSOLE=OFF -DCMAKE_COMPILE_WARNING_AS_ERROR=ON \
  -DCONCLAVE_PREBUILT_SERVER=ON "-DCMAKE_PREFIX_PATH=$work/installed"
tests=$(ninja -C "$work/sdk" -t targets all | sed -nE 's|^(tests/sdk_[a-z_]*tests?): .*|\1|p' | grep -v current_asio)
# shellcheck disable=SC2086
build sdk sdk cxx17_program order_lock c_lock $tests
nm "$work/sdk/sdk/cpp/libconclave_sdk.a" | grep -q St3__1 || { echo "the SDK was not compiled with libc++"; exit 1; }
check_private_symbols "$work/sdk/sdk"
run_samples sdk
# As in the default run of scripts/test. The server is the one that run_samples linked into the build.
"$top/scripts/run-tests" "$work/sdk" -j $(($(nproc) + 4)) -R '^sdk_' -E '^sdk_api_' -LE 'checks|packaging|stress'
