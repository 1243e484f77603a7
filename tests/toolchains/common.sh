# Sourced by each NAME_test.sh MICROMAMBA WORK_DIRECTORY SERVER_PROGRAM. Installs the packages of NAME.txt, if any, into $prefix.
# shellcheck shell=sh
set -eu
micromamba=$1 work=$2 server=$3
here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
prefix=$work/programs
if [ -f "${0%_test.sh}.txt" ]; then
  "$top/tests/kubernetes/install.sh" "$micromamba" "$work" "${0%_test.sh}.txt"
  export LDFLAGS="-L$prefix/lib -Wl,-rpath,$prefix/lib -Wl,-rpath-link,$prefix/lib"
fi
export CMAKE_GENERATOR=Ninja CMAKE_CXX_COMPILER_LAUNCHER=ccache PYTHONDONTWRITEBYTECODE=1
export CCACHE_BASEDIR="$top" CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=pch_defines,time_macros

configure() {  # NAME SOURCE OPTION...: configures $work/NAME without the results of earlier searches
  directory=$work/$1 source=$2
  shift 2
  rm -f "$directory/CMakeCache.txt"
  cmake -S "$source" -B "$directory" --no-warn-unused-cli -DCMAKE_UNITY_BUILD=ON "$@"
}

build() {  # NAME [TARGET...]
  directory=$work/$1
  shift
  ninja -C "$directory" -j "$(nproc)" "$@"
}

run_samples() {  # NAME [SERVER_PROGRAM]: runs the programs of application/, built in $work/NAME
  ln -sf "${2:-$server}" "$work/$1/bin/conclave"
  python3 "$top/tests/samples/samples_test.py" "$work/$1/bin/conclave" "$top/samples" cxx17_program order_lock c_lock
}

check_private_symbols() {  # DIRECTORY
  find "$1" -name 'libconclave*.a' -print0 | xargs -0 python3 "$top/tests/package/private_symbols.py"
}
