// Limits the address space of a single-threaded test, so that a larger allocation fails it.
#pragma once

#include <gtest/gtest.h>
#include <sys/resource.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define CONCLAVE_SHADOW_MEMORY
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define CONCLAVE_SHADOW_MEMORY
#endif
#endif

namespace conclave::testing {

// Sanitizers reserve terabytes of address space, so their builds run the same test without the limit.
class MemoryCap {
 public:
  MemoryCap() {
    EXPECT_EQ(::getrlimit(RLIMIT_AS, &before_), 0);
#ifndef CONCLAVE_SHADOW_MEMORY
    const rlimit capped{.rlim_cur = 256'000'000, .rlim_max = before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_AS, &capped), 0);
#endif
  }
  ~MemoryCap() { ::setrlimit(RLIMIT_AS, &before_); }
  MemoryCap(const MemoryCap&) = delete;
  MemoryCap& operator=(const MemoryCap&) = delete;

 private:
  rlimit before_{};
};

}  // namespace conclave::testing
