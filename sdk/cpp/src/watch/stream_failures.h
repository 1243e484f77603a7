// Remembers the failures of a client's watch streams: it logs them, and chooses the member and time of the next stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "client/core.h"

namespace conclave::inline v1::internal {

struct StreamFailure {
  std::string_view cause = {};  // a literal that continues "watch stream to <endpoint> "
  std::string detail = {};
  bool member_at_fault = true;
};

// Not thread-safe.
class StreamFailures {
 public:
  explicit StreamFailures(Core& core) : core_(core) {}

  void report(std::size_t endpoint,
              const StreamFailure& failure);  // logs once per endpoint and cause, until a recovery
  void report_recovery(std::size_t endpoint);
  const std::string& last() const { return last_; }  // empty after a recovery

  // The next stream goes to another member at once, if there is one. Otherwise it waits for a back-off.
  void avoid(std::size_t endpoint);
  void reset();  // a stream did more than start
  std::size_t choose_endpoint();
  TimePoint not_before() const { return not_before_; }

 private:
  bool has_alternative() const;

  Core& core_;
  std::set<std::pair<std::size_t, std::string_view>> reported_;  // endpoint and cause
  std::string last_;
  std::uint64_t avoided_ = 0;  // endpoints
  Backoff backoff_;
  TimePoint not_before_{};
};

}  // namespace conclave::inline v1::internal
