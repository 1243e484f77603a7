// What the cluster remembers of one registered client: its floor, and the result of each used number from there on.
#pragma once

#include <cstdint>
#include <string>

#include "api/entry.pb.h"

namespace once {

// All limits count as Client::bytes() does. They decide what apply stores, so changing one needs a new entry version.
inline constexpr int64_t kClientBaseBytes = 1024;
inline constexpr int64_t kResultBaseBytes = 64;
inline constexpr int64_t kStoredValueBytesMax = 2048;    // of the ranges and previous values in one stored response
inline constexpr int64_t kValuesStoredBelow = 64 << 10;  // a larger client's further responses are stored without them
inline constexpr int64_t kClientBytesMax = 512 << 10;    // a larger client may send only the write at its floor

class Client {
 public:
  explicit Client(conclavepb::StoredClient stored);

  const conclavepb::StoredClient& stored() const { return stored_; }
  int64_t bytes() const { return bytes_; }

  // Null if the number is unused or below the floor. A result without a response bars its number.
  const conclavepb::StoredResult* result(uint64_t sequence) const;

  // Takes note of a request in the log entry `index`: raises the floor, and bars the abandoned numbers that are unused.
  void advance(const conclavepb::WriteIdentity& identity, uint64_t index);
  // `sequence` is unused, and not below the floor.
  void record(uint64_t sequence, uint32_t checksum, std::string response);
  void bar(uint64_t sequence) { record(sequence, 0, {}); }

 private:
  int position_of(uint64_t sequence, int among_first) const;  // of the first result that is not lower
  void append(uint64_t sequence, uint32_t checksum, std::string response);
  void merge_from(int position);  // the results before and from there are each sorted

  conclavepb::StoredClient stored_;
  int64_t bytes_ = kClientBaseBytes;
};

}  // namespace once
