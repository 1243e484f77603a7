// Stops compilation with a clear message before C++20.
#pragma once

#if __cplusplus <= 201703L
#error "The Conclave SDK requires C++20. Compile with -std=c++20 or later, or use the C API (conclave_c/conclave.h)."
// Compilers continue after #error and would bury it under hundreds of errors. They stop at a missing header.
#include <compilation stops because C++20 is required>
#endif
