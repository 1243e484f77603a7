// Sends the larger responses of writes, and bounds the memory that they hold until their clients have read them. One
// that does not fit waits without its values. If it cannot do that, it is dropped. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "http/router/handler.h"
#include "mvcc/mvcc.h"
#include "rpc/reads/response_budget.h"

namespace rpc {

class WriteResponses {
 public:
  // Callers send a response up to this size themselves. It is also the most that a waiting response may keep.
  static constexpr size_t kUncountedBytes = 4096;
  static constexpr size_t kInlineBytes = 64 << 10;        // encoded on the calling thread
  static constexpr size_t kFirstResponseBytes = 2 << 20;  // always fits if its connection holds no other
  static constexpr size_t kWaitingMax = 20'000;
  // In multiples of --max-response-bytes. A response that can wait behind another of its connection does so from
  // kBacklogFactor on, which leaves the rest for clients that read promptly.
  static constexpr size_t kConnectionFactor = 2;
  static constexpr size_t kBacklogFactor = 2;
  static constexpr size_t kProcessFactor = 3;

  struct Response {
    std::unique_ptr<http::Message> message;
    size_t bytes = 0;
    int64_t revision = 0;
    http::Reply reply;
    ConnectionId connection;
    bool may_wait = true;  // false in a batch, whose client can read nothing until all of its calls have ended
    Error (*dropped)(const http::Message& message, const std::string& cause) = nullptr;  // says that it was applied
  };

  WriteResponses(int64_t response_bytes_max, std::function<std::unique_ptr<mvcc::Reader>()> reader);
  ~WriteResponses() { stop(); }
  WriteResponses(const WriteResponses&) = delete;
  WriteResponses& operator=(const WriteResponses&) = delete;

  void send(Response response);
  void stop();  // responses that are not yet encoded fail with kUnavailable

 private:
  class Sender;
  const std::shared_ptr<Sender> sender_;  // unsent bytes refer to it too
};

}  // namespace rpc
