#include "watch/watch_reader.h"

#include "client/calls/waits.h"
#include "codec/codec.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

void WatchReader::precede_writes(const std::shared_ptr<WatchReader>& watch) {
  watch->start_number_ =
      watch->core_->watch_starts().add([weak = std::weak_ptr(watch)](Revision revision, std::uint64_t epoch) {
        if (const auto self = weak.lock()) self->start_after(revision, epoch);
      });
}

void WatchReader::set_listener(std::function<void()> listener) {
  const MutexGuard lock(listener_mutex_);
  listener_.swap(listener);
}

void WatchReader::notify() {
  if (const std::uint64_t number = start_number_.exchange(0); number != 0) core_->watch_starts().remove(number);
  changed_.notify();
  std::function<void()> listener;
  {
    const MutexGuard lock(listener_mutex_);
    listener = listener_;
  }
  if (listener) listener();
}

Task<Result<WatchBatch>> WatchReader::next(Limit limit) {
  const auto has_news = [this] { return has_batch() || ended().has_value(); };
  while (true) {
    Status waited = co_await wait_until(*core_, changed_, has_news, limit);
    if (auto batch = try_next()) co_return std::move(*batch);
    if (auto why = ended()) co_return fail(std::move(*why));
    if (!waited) co_return fail(explain(std::move(waited.error())));
  }
}

Task<Status> WatchReader::wait_ready(Limit limit) {
  const auto decided = [this] { return ready() || ended().has_value(); };
  Status waited = co_await wait_until(*core_, changed_, decided, limit);
  if (ready()) co_return Status();
  if (auto why = ended()) co_return fail(std::move(*why));
  co_return fail(explain(std::move(waited.error())));
}

Error WatchReader::explain(Error interruption) const {
  const std::string cause = watch_hub(*core_).last_failure();
  return explain_timeout(std::move(interruption),
                         cause.empty() ? "timed out waiting for watch events" : "timed out: " + cause,
                         transport_error(cause, {}).detail);
}

}  // namespace conclave::inline v1::internal
