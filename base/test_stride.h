// The short form of tests that inject a fault at every disk call.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

// Distance between the tested calls: CONCLAVE_FAULT_STRIDE, by default 1.
inline uint64_t fault_stride() {
  const char* text = std::getenv("CONCLAVE_FAULT_STRIDE");  // NOLINT(concurrency-mt-unsafe): no test sets it
  return text == nullptr ? 1 : std::max<uint64_t>(1, std::strtoull(text, nullptr, 10));
}

// The same for one kind of call. Rare kinds, such as renames, are always tested exhaustively.
inline uint64_t fault_stride(uint64_t calls) { return calls <= 16 ? 1 : fault_stride(); }

// Where a variant of a test starts, so that the variants cover different calls.
inline uint64_t fault_offset(int variant) { return static_cast<uint64_t>(variant) % fault_stride(); }
