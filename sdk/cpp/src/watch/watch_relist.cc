// A watch that reads its range again after a gap, and tells the difference (WatchOptions::relist).
#include <utility>

#include "codec/codec.h"
#include "runtime/weak_call.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

void WatchCore::list() { core_->lists().enter(weak_call(this, &WatchCore::ask)); }

// What there is before the first event must be known: as it was just before `from`, or as it is.
void WatchCore::ask(Throttle::Pass pass) {
  RangeOptions range{.key = options_.key, .prefix = options_.prefix, .range_end = options_.range_end};
  std::uint64_t turn = 0;
  {
    std::scoped_lock lock(mutex_);
    if (end_ || !listing_) return;
    turn = ++list_turn_;
    range.keys_only = !gap_;
    if (!gap_ && next_ > 0) range.revision = Revision{next_ - 1};
  }
  const std::uint64_t epoch = core_->history().epoch();
  auto body = encode_range(range, core_->keys());
  // open() has already checked that the body can be encoded.
  auto call = core_->start(core_->persistent_request(path::kRange, body->dump(), Effect::kNone),
                           [weak = weak_from_this(), turn, epoch, pass = std::move(pass)](const Result<Reply>& reply) {
                             if (const auto self = weak.lock()) self->listed(reply, turn, epoch);
                           });
  std::scoped_lock lock(mutex_);
  if (listing_ && turn == list_turn_) list_call_ = std::move(call);
}

void WatchCore::list_later(std::chrono::milliseconds delay) {
  core_->loop().at(after(delay), weak_call(this, &WatchCore::list));
}

void WatchCore::listed(const Result<Reply>& reply, std::uint64_t turn, std::uint64_t epoch) {
  change([&](After& after) {
    if (end_ || !listing_ || turn != list_turn_) return;
    list_call_ = nullptr;
    const bool from_past = !gap_ && next_ > 0;
    if (!reply && from_past && reply.error().code == Code::kOutOfRange) {
      listing_ = false;  // compacted: the stream will say so, and then nothing was known
      after.wish = true;
      return;
    }
    if (!reply && reply.error().outcome == Outcome::kNeverWorks) return stop(after, reply.error());
    if (!reply) return list_later(list_backoff_.next());
    if (core_->history().epoch() != epoch) return list_later({});  // it may be of the history that is over
    list_backoff_.reset();
    listing_ = false;
    after.wish = true;
    const RangeResult now = decode_range(reply->json, core_->keys());
    std::vector<Event> events = known_.replace(now, gap_replaced_);
    if (!from_past) begin_at(number(now.revision) + 1);
    if (!gap_) return;
    gap_->resume = Revision{next_};
    WatchBatch batch{.gap = std::exchange(gap_, std::nullopt), .revision = now.revision, .events = std::move(events)};
    gap_replaced_ = false;
    queue(after, std::move(batch));
  });
}

}  // namespace conclave::inline v1::internal
