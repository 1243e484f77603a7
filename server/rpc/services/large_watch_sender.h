// Sends a watch delivery that is too large for an I/O thread. A worker provides one piece each time the stream has room
// for it, so a client that stops reading holds one piece.
#pragma once

#include <memory>
#include <optional>

#include "base/thread.h"
#include "base/worker_pool.h"
#include "http/router/handler.h"
#include "rpc/services/encoded_delivery.h"

namespace rpc {

class LargeWatchSender : public std::enable_shared_from_this<LargeWatchSender> {
 public:
  // `worker` has one thread, the only one that uses `delivery`.
  LargeWatchSender(WorkerPool& worker, std::shared_ptr<http::ServerStream> stream,
                   std::shared_ptr<EncodedDelivery> delivery);

  // On the stream's I/O thread. True: everything has been sent. Ends the stream on an error.
  bool pull(http::Sink& sink) EXCLUDES(mutex_);

 private:
  void request_step();

  WorkerPool& worker_;
  const std::shared_ptr<http::ServerStream> stream_;
  const std::shared_ptr<EncodedDelivery> delivery_;
  bool requested_ = false;  // this and sent_ are the I/O thread's
  size_t sent_ = 0;

  Mutex mutex_;
  std::optional<Result<EncodedDelivery::Step>> result_ GUARDED_BY(mutex_);
};

}  // namespace rpc
