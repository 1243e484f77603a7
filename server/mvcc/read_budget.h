// Counts what one request reads and what it holds in memory for its response, so that a read stops at a limit.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace mvcc {

inline constexpr int64_t kResponseBytesDefault = int64_t{32} << 20;  // --max-response-bytes

// One thread at a time. A read stops after the row or the slice of the key index that exceeds a limit.
class ReadBudget {
 public:
  // Work other than copying is counted as the bytes that could be read in the same time.
  static constexpr int64_t kIndexEntryBytes = 32;
  static constexpr int64_t kStoreRowBytes = 512;
  static constexpr int64_t kHeldKeyBytes = 128;  // the memory of a key-value in a response, besides key and value
  static constexpr int64_t kReadBytesPerResponseByte = 8;
  static constexpr int64_t kUnlimited = INT64_MAX;

  ReadBudget() = default;  // only counts
  ReadBudget(int64_t held_max, int64_t read_max) : held_max_(held_max), read_max_(read_max) {}
  // The limits that follow from --max-response-bytes.
  static ReadBudget of_request(int64_t response_bytes_max) {
    return {response_bytes_max, response_bytes_max * kReadBytesPerResponseByte};
  }

  void read(int64_t bytes) { read_ += bytes; }
  void hold(int64_t bytes) { held_ += bytes; }
  void release(int64_t bytes) { held_ -= bytes; }
  int64_t read_bytes() const { return read_; }
  int64_t held_bytes() const { return held_; }

  bool exceeded() const { return held_ > held_max_ || read_ > read_max_; }
  // Describes the exceeded limit, for a budget from of_request().
  std::string cause() const {
    if (held_ > held_max_) {
      return "the response would exceed " + std::to_string(held_max_) + " bytes (--max-response-bytes)";
    }
    return "the request would read more than " + std::to_string(read_max_) + " bytes (" +
           std::to_string(kReadBytesPerResponseByte) + " times --max-response-bytes)";
  }
  // kResourceExhausted once a limit is exceeded.
  Status check() const {
    if (!exceeded()) return {};
    return fail(Code::kResourceExhausted, "etcdserver: the request was not applied: " + cause());
  }

 private:
  int64_t held_max_ = kUnlimited;
  int64_t read_max_ = kUnlimited;
  int64_t held_ = 0;
  int64_t read_ = 0;
};

}  // namespace mvcc
