// Assertions of the SDK's own logic. Only tests and the simulator set a handler, so the SDK never aborts an
// application.
#pragma once

namespace conclave::inline v1::internal {

// Set it before the first client is opened.
inline void (*on_broken_invariant)(const char* condition, const char* file, int line) = nullptr;

}  // namespace conclave::inline v1::internal

// Without a handler, the condition is not evaluated.
#define CONCLAVE_INVARIANT(condition)                                  \
  (::conclave::internal::on_broken_invariant == nullptr || (condition) \
       ? void()                                                        \
       : ::conclave::internal::on_broken_invariant(#condition, __FILE__, __LINE__))
