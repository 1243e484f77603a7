#include "rpc/services/large_watch_sender.h"

#include <utility>

#include "member/runtime/options.h"

namespace rpc {

LargeWatchSender::LargeWatchSender(WorkerPool& worker, std::shared_ptr<http::ServerStream> stream,
                                   std::shared_ptr<EncodedDelivery> delivery)
    : worker_(worker), stream_(std::move(stream)), delivery_(std::move(delivery)) {}

bool LargeWatchSender::pull(http::Sink& sink) {
  if (requested_) {
    std::optional<Result<EncodedDelivery::Step>> result;
    {
      MutexLock lock(mutex_);
      result = std::exchange(result_, std::nullopt);
    }
    if (!result) return false;
    if (!*result) {
      stream_->finish(::fail(result->error()));
      return false;
    }
    requested_ = false;
    if (const EncodedDelivery::Step& step = **result; step.piece != nullptr) {
      sink.send(step.piece);
      ++sent_;
      if (step.last) return true;
    }
  }
  if (!sink.full()) request_step();
  return false;
}

void LargeWatchSender::request_step() {
  requested_ = true;
  const bool queued = worker_.submit([weak = weak_from_this(), index = sent_] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    auto result = self->delivery_->step(index);
    {
      MutexLock lock(self->mutex_);
      self->result_ = std::move(result);
    }
    self->stream_->wake();
  });
  if (!queued) stream_->finish(::fail(Code::kUnavailable, member::kErrorStopped));
}

}  // namespace rpc
