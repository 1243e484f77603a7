// Sends independent operations in few transactions. A transaction that the server refuses is halved until each part
// is accepted or has one operation. This isolates a refused operation and adapts to the server's limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <stop_token>
#include <vector>

#include "client/core.h"
#include "conclave/txn.h"

namespace conclave::inline v1::internal {

// Whether the server refused a request for its size or for one of its operations.
bool refused_for_content(const Error& error);

// Whether an error is worth reporting for a key. The client logs unreachable members itself.
bool cluster_refused(const Error& error);

// The operations are either all ranges, or all transactions that may run twice and write distinct keys. Not
// thread-safe.
class OpBatcher {
 public:
  static constexpr std::size_t kOpsMax = 100;  // etcd allows 128, including those of a nested transaction

  explicit OpBatcher(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  // Returns one result per operation. After an error of another kind than refused_for_content(), the
  // remaining operations get that error too.
  Task<std::vector<Result<OpResult>>> run(std::span<const Op> ops, std::stop_token stop);
  // For writes. Sends all transactions at once, also while the client closes, and returns the first error.
  Task<Status> run_while_closing(std::span<const Op> ops) const;

  // Grows whenever run() has sent a write that got no response, and may therefore be applied at any time.
  std::uint64_t unanswered() const { return unanswered_; }

 private:
  std::size_t fitting(std::span<const Op> ops) const;  // how many of them go into the next transaction
  Task<Result<std::vector<OpResult>>> send(std::span<const Op> ops, const std::stop_token& stop);

  const std::shared_ptr<Core> core_;
  std::size_t ops_max_ = kOpsMax;  // lowered if the server allows fewer
  std::uint64_t unanswered_ = 0;
};

}  // namespace conclave::inline v1::internal
