// The short forms of tests that inject a fault at every disk call, or that run many seeds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

// The value of an environment variable, at least 1.
inline uint64_t stride_from(const char* variable) {
  const char* text = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): no test sets it
  return text == nullptr ? 1 : std::max<uint64_t>(1, std::strtoull(text, nullptr, 10));
}

// CONCLAVE_SAMPLE_STRIDE, by default 1: a test with many similar rounds runs one in so many. The CI stage "seeds"
// runs all rounds of the tests with the label cpu or sim, so a test that uses this file needs one of those labels.
inline uint64_t sample_stride() { return stride_from("CONCLAVE_SAMPLE_STRIDE"); }

// How many of `rounds` to run.
inline uint64_t sample_size(uint64_t rounds) { return (rounds + sample_stride() - 1) / sample_stride(); }

// Distance between the tested calls: CONCLAVE_FAULT_STRIDE, by default 1.
inline uint64_t fault_stride() { return stride_from("CONCLAVE_FAULT_STRIDE"); }

// The same for one kind of call. Rare kinds, such as renames, are always tested exhaustively.
inline uint64_t fault_stride(uint64_t calls) { return calls <= 16 ? 1 : fault_stride(); }

// Where a variant of a test starts, so that the variants cover different calls.
inline uint64_t fault_offset(int variant) { return static_cast<uint64_t>(variant) % fault_stride(); }
