#include "runtime/fork.h"

#include <pthread.h>

#include <atomic>

namespace conclave::inline v1::internal {

namespace {

std::atomic<unsigned> forks{0};  // between the process that was started and this one

[[maybe_unused]] const int counted = ::pthread_atfork(nullptr, nullptr, [] { ++forks; });

}  // namespace

Birthplace::Birthplace() : forks_(forks) {}

bool Birthplace::left() const { return forks_ != forks; }

}  // namespace conclave::inline v1::internal
