// Hashes of the replicated state after selected log entries, for comparison between members.
//
// Members cut their batches differently and report at different times, so under load their latest indexes never match.
// Each therefore also keeps the last multiple of 16, 64, 256 and so on. At any write rate, one of these stays the same
// long enough for all members to report it.
#pragma once

#include <array>
#include <cstdint>
#include <map>

#include "mvcc/content_hash.h"

namespace apply {

class StateHashes {
 public:
  static constexpr uint64_t kSmallestStride = 16;

  void record(uint64_t index, uint64_t content_hash, int64_t revision, int64_t compacted) {
    const int64_t revisions[] = {revision, compacted};
    const Sample sample{index,
                        mvcc::hash_bytes({reinterpret_cast<const char*>(revisions), sizeof revisions}, content_hash)};
    samples_[0] = sample;
    uint64_t stride = kSmallestStride;
    for (size_t level = 1; level < samples_.size() && index % stride == 0; ++level, stride *= 4) {
      samples_[level] = sample;
    }
  }

  // Index -> hash.
  std::map<uint64_t, uint64_t> by_index() const {
    std::map<uint64_t, uint64_t> all;
    for (const Sample& sample : samples_) {
      if (sample.index != 0) all[sample.index] = sample.hash;
    }
    return all;
  }

 private:
  struct Sample {
    uint64_t index = 0;
    uint64_t hash = 0;
  };
  std::array<Sample, 10> samples_{};  // the latest, then strides up to 2^20
};

}  // namespace apply
