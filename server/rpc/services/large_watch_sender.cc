#include "rpc/services/large_watch_sender.h"

#include <utility>

#include "member/runtime/options.h"

namespace rpc {

LargeWatchSender::LargeWatchSender(WorkerPool& worker, std::shared_ptr<http::ServerStream> stream,
                                   std::unique_ptr<watch::LargeDelivery> delivery)
    : worker_(worker), stream_(std::move(stream)), delivery_(std::move(delivery)) {}

bool LargeWatchSender::pull(http::Sink& sink) {
  if (requested_) {
    std::optional<Result<Piece>> result;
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
    if (**result != nullptr) sink.send(**result);
  }
  if (delivery_->done()) return true;
  if (!sink.full()) request_step();
  return false;
}

void LargeWatchSender::request_step() {
  requested_ = true;
  const bool queued = worker_.submit([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    Result<Piece> result = self->step();
    {
      MutexLock lock(self->mutex_);
      self->result_ = std::move(result);
    }
    self->stream_->wake();
  });
  if (!queued) stream_->finish(::fail(Code::kUnavailable, member::kErrorStopped));
}

// A compaction between the two passes removes previous values, which ends the stream; the client resumes the watch.
Result<LargeWatchSender::Piece> LargeWatchSender::step() {
  etcdserverpb::WatchResponse piece;
  if (!split_) {
    if (delivery_->next(&piece)) return http::encode(stream_->codec(), piece);
    split_.emplace(stream_->codec()).measure(piece, /*last=*/false);
    first_piece_ = std::move(piece);
    measuring_ = delivery_->clone();
    return Piece();
  }
  if (measuring_ != nullptr) {
    const bool last = measuring_->next(&piece);
    split_->measure(piece, last);
    if (last) measuring_.reset();
    return Piece();
  }
  if (const auto first = std::exchange(first_piece_, std::nullopt)) return split_->encode(*first, /*last=*/false);
  const bool last = delivery_->next(&piece);
  auto encoded = split_->encode(piece, last);
  if (last) split_.reset();
  return encoded;
}

}  // namespace rpc
