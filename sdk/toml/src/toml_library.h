// toml++, header-only and in a private namespace, so that it cannot clash with a copy or version that the host uses.
#pragma once

#include <cstdint>

#define TOML_HEADER_ONLY 1
#define TOML_EXCEPTIONS 0
#define TOML_ENABLE_FORMATTERS 0

// Malformed input violates some assertions of toml++ 3.3, just before it is reported as a syntax error. They must
// neither abort nor, as they would with NDEBUG, become assumptions of the optimizer.
#define TOML_ASSERT(expression) static_assert(true)
#pragma push_macro("NDEBUG")
#undef NDEBUG

#define toml conclave_tomlplusplus  // NOLINT(readability-identifier-naming)

// The white space table of toml++ 3.3 and 3.4 reaches TOML_UNREACHABLE for letters such as "é", which is undefined
// behavior. The right result there is false. Version 3.4 renamed the headers.
#if __has_include(<toml++/impl/preprocessor.hpp>)
#include <toml++/impl/forward_declarations.hpp>
#include <toml++/impl/preprocessor.hpp>
#else
#include <toml++/impl/forward_declarations.h>
#include <toml++/impl/preprocessor.h>
#endif
#pragma push_macro("TOML_UNREACHABLE")
#undef TOML_UNREACHABLE
#define TOML_UNREACHABLE return false
#if __has_include(<toml++/impl/unicode.hpp>)
#include <toml++/impl/unicode.hpp>
#else
#include <toml++/impl/unicode.h>
#endif
#pragma pop_macro("TOML_UNREACHABLE")

// Enables TOML 1.1, which these versions have as a draft. Two parts of the draft were not adopted: more characters in
// bare keys, which the header above has already ruled out, and hexadecimal floats, which prescan_toml refuses.
#undef TOML_LANG_UNRELEASED
#define TOML_LANG_UNRELEASED 1

#include <toml++/toml.h>
#undef toml

#pragma pop_macro("NDEBUG")
