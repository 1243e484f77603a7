// Sends a watch delivery that is too large for an I/O thread. A worker builds and encodes one piece each time the
// stream has room for it, so a client that stops reading holds one piece.
#pragma once

#include <memory>
#include <optional>

#include "base/thread.h"
#include "base/worker_pool.h"
#include "http/router/handler.h"
#include "http/router/split_message.h"
#include "watch/hub.h"

namespace rpc {

class LargeWatchSender : public std::enable_shared_from_this<LargeWatchSender> {
 public:
  LargeWatchSender(WorkerPool& worker, std::shared_ptr<http::ServerStream> stream,
                   std::unique_ptr<watch::LargeDelivery> delivery);

  // On the stream's I/O thread. True: everything has been sent. Ends the stream on an error.
  bool pull(http::Sink& sink) EXCLUDES(mutex_);

 private:
  using Piece = std::shared_ptr<const http::Encoded>;  // null: this step only measured

  void request_step();
  Result<Piece> step();

  WorkerPool& worker_;
  const std::shared_ptr<http::ServerStream> stream_;
  bool requested_ = false;  // by the I/O thread; until the step's result is taken, the fields below are the worker's

  const std::unique_ptr<watch::LargeDelivery> delivery_;
  std::optional<http::SplitMessage> split_;          // while a response has several pieces
  std::unique_ptr<watch::LargeDelivery> measuring_;  // runs ahead to the end of that response
  std::optional<etcdserverpb::WatchResponse> first_piece_;

  Mutex mutex_;
  std::optional<Result<Piece>> result_ GUARDED_BY(mutex_);
};

}  // namespace rpc
