#!/bin/sh
# The SDK built on its own: installed, and inside a project that provides its dependencies.
# shellcheck source=tests/toolchains/common.sh
. "$(dirname "$0")/common.sh"
# The build has only the required libraries. A variable that is already set ends the search for an optional one.
set -- "-DCMAKE_PREFIX_PATH=$prefix;$work/installed" -DCONCLAVE_TOMLPLUSPLUS_INCLUDE_DIR=OFF
for library in pcre2-32 yaml; do set -- "$@" "-DCONCLAVE_${library}_LIBRARY=OFF"; done

rm -rf "$work/installed" "$work/provided"
configure sdk "$top" -DCONCLAVE_SDK_ONLY=ON "$@"
build sdk
cmake --install "$work/sdk" --prefix "$work/installed" >/dev/null
check_private_symbols "$work/installed"
if find "$work/installed" -name 'libconclave*' | grep -E '_(schema|yaml|toml|releases)\.a$'; then echo "an optional library was used"; exit 1; fi
ninja -C "$work/sdk" -t deps >"$work/headers"
grep -q 'programs/include/nlohmann/json.hpp' "$work/headers"
configure application "$here/application" "$@"
build application
run_samples application

# The parent project's own copies, with Boost in several include directories as in Boost's CMake build.
for library in all asio beast config mpl preprocessor; do mkdir -p "$work/provided/$library/boost"; done
cp -a /usr/include/boost "$work/provided/all"
cp -al "$work/provided/all" "$work/provided/rest"
for library in asio beast config mpl preprocessor; do
  mv "$work/provided/rest/boost/$library" "$work/provided/$library/boost"
done
mkdir "$work/provided/expected"
cp -a /usr/include/tl "$work/provided/expected"

check_headers() {  # NAME DIRECTORY...: the compiler read the parent's copies, and no others
  (cd "$work/$1" && ninja -t deps | sed -n 's/^    //p' | sort -u | xargs -d '\n' realpath) >"$work/headers"
  shift
  for directory; do
    grep -q "provided/$directory/" "$work/headers" || { echo "nothing was read from provided/$directory"; exit 1; }
  done
  if grep -m 5 -E '/include/(boost|tl)/' "$work/headers"; then echo "these are not the parent's headers"; exit 1; fi
}
set -- "$@" "-DPROVIDED=$work/provided" -DCMAKE_DISABLE_FIND_PACKAGE_Boost=ON

configure installed-with-targets "$here/application" "$@"
build installed-with-targets
check_headers installed-with-targets expected/tl

configure parent "$here/application" -DSUBPROJECT=ON -DBOOST_LAYOUT=libraries -DCMAKE_UNITY_BUILD=OFF "$@"
build parent
check_headers parent expected/tl asio/boost beast/boost rest/boost
check_private_symbols "$work/parent"
run_samples parent

for target in Boost::headers Boost::boost; do
  configure "parent-${target#*::}" "$here/application" -DSUBPROJECT=ON "-DBOOST_LAYOUT=$target" "$@"
  build "parent-${target#*::}" conclave_transport
  check_headers "parent-${target#*::}" all/boost
done

# A Boost without Beast is not used, not even in part.
configure parent-without-beast "$here/application" -DSUBPROJECT=ON -DBOOST_LAYOUT=without-beast "$@"
build parent-without-beast conclave_transport
ninja -C "$work/parent-without-beast" -t deps >"$work/headers"
grep -q '/usr/include/boost/beast/' "$work/headers"
if grep -m 5 'provided/.*/boost/' "$work/headers"; then echo "two copies of Boost were mixed"; exit 1; fi
