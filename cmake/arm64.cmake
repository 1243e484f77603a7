# Toolchain file for arm64. packaging/build-arm64 uses it, and sets CMAKE_SYSROOT to the result of packaging/arm64-sysroot.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER ${CMAKE_SYSROOT}/cross/clang CACHE FILEPATH "")
set(CMAKE_CXX_COMPILER ${CMAKE_SYSROOT}/cross/clang++ CACHE FILEPATH "")
set(CMAKE_STRIP aarch64-linux-gnu-strip CACHE STRING "")

# Programs such as protoc and npm run on this machine. Everything else comes from the sysroot.
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_PATH} "")
set(ENV{PKG_CONFIG_SYSROOT_DIR} "${CMAKE_SYSROOT}")
set(ENV{PKG_CONFIG_LIBDIR} "${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig")
