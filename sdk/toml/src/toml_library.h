// toml++, header-only and in a private namespace, so that it cannot clash with a copy or version that the host uses.
#pragma once

#define TOML_HEADER_ONLY 1
#define TOML_EXCEPTIONS 0
#define TOML_ENABLE_FORMATTERS 0

// Malformed input violates some assertions of toml++ 3.3, just before it is reported as a syntax error. They must
// neither abort nor, as they would with NDEBUG, become assumptions of the optimizer.
#define TOML_ASSERT(expression) static_assert(true)
#pragma push_macro("NDEBUG")
#undef NDEBUG

#define toml conclave_tomlplusplus  // NOLINT(readability-identifier-naming)
#include <toml++/toml.h>
#undef toml

#pragma pop_macro("NDEBUG")
