// Stops compilation with a clear message before C++20, and with a GCC that is too old.
#pragma once

#if __cplusplus <= 201703L
// clang-format off
#error "The Conclave SDK requires C++20. Compile this file with -std=c++20 or later. The rest of the program need not be: see 'Programs in C++17 or older' in docs/use/sdk.md, or use the C API (conclave_c/conclave.h)."
// clang-format on
// Compilers continue after #error and would bury it under hundreds of errors. They stop at a missing header.
#include <compilation stops because C++20 is required>
#endif

// The libraries need the libstdc++ of GCC 16, and some older versions miscompile co_await (gcc.gnu.org/PR99576).
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16
#error "The Conclave SDK requires GCC 16 or later. With an older compiler, use the C API (conclave_c/conclave.h)."
#include <compilation stops because GCC 16 is required>
#endif
