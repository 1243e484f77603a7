// Stops compilation with a clear message before C++20.
#pragma once

#if __cplusplus <= 201703L
// clang-format off
#error "The Conclave SDK requires C++20. Compile this file with -std=c++20 or later. The rest of the program need not be: see 'Programs in C++17 or older' in docs/use/sdk.md, or use the C API (conclave_c/conclave.h)."
// clang-format on
// Compilers continue after #error and would bury it under hundreds of errors. They stop at a missing header.
#include <compilation stops because C++20 is required>
#endif
