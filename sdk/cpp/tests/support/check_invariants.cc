// A program that links this file aborts when an invariant of the SDK is broken.
#include <cstdio>
#include <cstdlib>

#include "runtime/invariant.h"

namespace {

[[gnu::constructor]] void abort_on_broken_invariants() {
  if (std::getenv("CONCLAVE_MUTATED") != nullptr) return;  // the simulator's own checks must find a mutation
  conclave::internal::on_broken_invariant = [](const char* condition, const char* file, int line) {
    std::fprintf(stderr, "%s:%d: broken invariant: %s\n", file, line, condition);
    std::abort();
  };
}

}  // namespace
