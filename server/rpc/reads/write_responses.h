// Sends the larger responses of writes, and bounds the memory that they hold until their clients have read them.
// Unlike a read, such a response cannot be produced again later, so one that does not fit is dropped. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/worker_pool.h"
#include "http/router/handler.h"
#include "rpc/reads/response_budget.h"

namespace rpc {

class WriteResponses {
 public:
  static constexpr size_t kUncountedBytes = 4096;         // callers send a response up to this size themselves
  static constexpr size_t kInlineBytes = 64 * 1024;       // encoded on the calling thread
  static constexpr size_t kFirstResponseBytes = 2 << 20;  // always fits if its connection holds no other
  // In multiples of --max-response-bytes.
  static constexpr size_t kConnectionFactor = 2;
  static constexpr size_t kProcessFactor = 3;

  explicit WriteResponses(int64_t response_bytes_max);
  void stop() { encoder_.stop(); }  // responses that are not yet encoded fail with kUnavailable

  // Counts `bytes` against the connection until the last copy of the result is destroyed. Null: they do not fit.
  using Claim = std::shared_ptr<const void>;
  Claim claim(const ConnectionId& connection, size_t bytes);
  // Keeps the claim until the socket has taken the response, or the client is gone.
  void send(Claim claim, std::unique_ptr<http::Message> response, int64_t revision, http::Reply reply);

 private:
  class Ledger;
  const std::shared_ptr<Ledger> ledger_;  // claims may outlive this object
  WorkerPool encoder_;
};

}  // namespace rpc
