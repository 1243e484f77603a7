#include "watch/watch_core.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "codec/codec.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kEventOverhead = 200;  // bytes, beside key and value

std::size_t weight(const WatchBatch& batch) {
  std::size_t bytes = kEventOverhead;
  for (const Event& event : batch.events) {
    bytes += kEventOverhead + event.kv.key.size() + event.kv.value.size();
    if (event.previous) bytes += event.previous->key.size() + event.previous->value.size();
  }
  return bytes;
}

}  // namespace

WatchCore::WatchCore(std::shared_ptr<Core> core, WatchOptions options, std::uint64_t epoch)
    : WatchReader(std::move(core)),
      options_(std::move(options)),
      epoch_(epoch),
      next_(number(options_.from)),
      queued_(next_ - 1),
      fresh_at_(BootClock::now()) {}

WatchCore::~WatchCore() { watch_hub(*core_).forget(this); }

void WatchCore::update_hub() { watch_hub(*core_).update(shared_from_this()); }

void WatchCore::start() {
  core_->history().readable(options_.key, false);
  std::unique_lock lock(mutex_);  // another thread's write may call start_after() already
  const std::uint64_t epoch = epoch_;
  lock.unlock();
  core_->history().listen(weak_from_this(), epoch);
  change([](After& after) { after.wish = true; });
}

void WatchCore::start_after(Revision revision, std::uint64_t epoch) {
  {
    std::scoped_lock lock(mutex_);
    if (next_ != 0) return;
    epoch_ = epoch;
    begin_at(number(revision) + 1);
  }
  on_reset(core_->history().last_reset());
}

void WatchCore::end(Error why) {
  change([&](After& after) { stop(after, std::move(why)); });
}

void WatchCore::stop(After& after, Error why) {
  if (end_) return;
  end_ = std::move(why);
  leave_streams(after);
  after.notify = true;
}

void WatchCore::begin_at(std::int64_t revision) {
  next_ = revision;
  queued_ = revision - 1;
}

void WatchCore::leave_streams(After& after) {
  stream_ = 0;
  asked_ = 0;
  unfinished_ = {};
  at_tip_ = false;
  after.wish = true;
}

WatchCore::Wish WatchCore::wish() const {
  std::scoped_lock lock(mutex_);
  if (end_ || paused_) return Wish::kLeave;
  return stream_ == 0 && asked_ == 0 ? Wish::kMove : Wish::kStay;
}

bool WatchCore::was_requested() const {
  std::scoped_lock lock(mutex_);
  return requested_;
}

bool WatchCore::was_resumed() const {
  std::scoped_lock lock(mutex_);
  return resumed_;
}

std::string WatchCore::create_request(std::uint64_t stream) {
  std::scoped_lock lock(mutex_);
  asked_ = stream;
  asked_without_start_ = next_ == 0;
  resumed_ = std::exchange(requested_, true);
  interruptions_.begin(BootClock::now());
  return encode_watch(options_, Revision{next_}, core_->keys(), fragments_)->dump();  // open() has checked the encoding
}

void WatchCore::on_created(std::uint64_t stream, std::int64_t revision) {
  // This very response may have revealed a restore, and the stream's events can overtake the notification.
  on_reset(core_->history().last_reset());
  core_->history().readable(options_.key, true);
  change([&](After& after) {
    if (end_ || stream != asked_) return;
    // start_after() came after the request, and the member's stream begins too late.
    if (asked_without_start_ && next_ != 0 && next_ <= revision) return leave_streams(after);
    stream_ = std::exchange(asked_, 0);
    if (next_ == 0) begin_at(revision + 1);
    switched_at_ = next_;
    unfinished_ = {};
    const TimePoint now = BootClock::now();
    interruptions_.end(now);
    if (at_tip_) fresh_at_ = now;  // on the stream before
    at_tip_ = next_ > revision;
    if (at_tip_) fresh_at_ = now;
    ready_ = true;
    after.notify = true;
  });
}

void WatchCore::on_events(std::uint64_t stream, const Json& result) {
  change([&](After& after) {
    if (end_ || stream != stream_) return;
    header_ = decode_header(result);
    WatchBatch batch = std::exchange(unfinished_, {});
    const auto flush = [&] {
      const std::int64_t revision = number(batch.revision);
      if (!batch.events.empty() && revision > queued_) {
        begin_at(revision + 1);
        queue(after, std::move(batch));
      }
      batch = {};
    };
    for (const Json& item : result["events"].items()) {
      const Revision revision{item["kv"]["mod_revision"].integer()};
      if (revision != batch.revision) flush();
      batch.revision = revision;
      if (number(revision) > queued_) batch.events.push_back(decode_event(item, core_->keys()));
    }
    if (!result["fragment"].boolean()) {
      flush();
    } else if (weight(batch) <= core_->tuning().watch_message_bytes) {
      unfinished_ = std::move(batch);
    } else {
      const std::int64_t revision = number(batch.revision);
      begin_at(revision);
      return gap(after, Revision{revision + 1},
                 "the events of revision " + std::to_string(revision) + " exceed the size limit");
    }
    if (next_ > number(header_revision(result))) {
      at_tip_ = true;
      fresh_at_ = BootClock::now();
    }
    if (queue_bytes_ <= core_->tuning().watch_queue_bytes) return;
    paused_ = true;  // memory is bounded; the position is kept, so nothing is lost
    leave_streams(after);
  });
}

void WatchCore::on_progress(std::uint64_t stream, std::int64_t revision) {
  std::scoped_lock lock(mutex_);
  if (stream != stream_ || !unfinished_.events.empty()) return;
  next_ = std::max(next_, revision + 1);
  at_tip_ = true;
  fresh_at_ = BootClock::now();
}

void WatchCore::on_compacted(std::uint64_t stream, std::int64_t revision) {
  change([&](After& after) {
    if (end_ || (stream != stream_ && stream != asked_)) return;
    // A stream that reports a compaction was behind, so its own progress notifications were premature.
    if (stream == stream_ && next_ >= revision) next_ = std::max(switched_at_, queued_ + 1);
    // The previous stream delivered the compacted revisions after this one was requested. That must include `revision`
    // itself, because etcd drops its deletions.
    if (next_ > revision) return leave_streams(after);
    gap(after, Revision{revision + 1}, "the history was compacted");
  });
}

void WatchCore::on_oversized(std::uint64_t stream) {
  change([&](After& after) {
    if (end_ || stream != stream_) return;
    if (!std::exchange(fragments_, true)) return leave_streams(after);
    stop(after, {.code = Code::kInternal,
                 .outcome = Outcome::kNeverWorks,
                 .message = "a watch message exceeds the size limit"});
  });
}

void WatchCore::on_lag_check(TimePoint sent_at, bool lags) {
  std::scoped_lock lock(mutex_);
  lags ? member_lag_.begin(sent_at) : member_lag_.end(BootClock::now());
}

bool WatchCore::member_lags() const {
  std::scoped_lock lock(mutex_);
  return member_lag_.since() != kNever;
}

void WatchCore::refuse(std::uint64_t stream, const Error& why) {
  change([&](After& after) {
    if (stream == stream_ || stream == asked_) stop(after, why);
  });
}

void WatchCore::on_reset(const Reset& reset) {
  change([&](After& after) {
    if (end_ || reset.epoch <= epoch_) return;
    epoch_ = reset.epoch;
    if (next_ == 0) return;  // it has not begun
    gap(after, Revision{number(reset.revision) + 1}, reset.why);
  });
}

void WatchCore::gap(After& after, Revision resume, std::string reason) {
  const Revision last{std::max<std::int64_t>(next_ - 1, 0)};
  begin_at(number(resume));
  leave_streams(after);
  queue(after, {.gap = Gap{.after = last, .resume = resume, .reason = std::move(reason)},
                .revision = Revision{number(resume) - 1}});
}

void WatchCore::queue(After& after, WatchBatch batch) {
  queue_bytes_ += weight(batch);
  queue_.push_back(std::move(batch));
  after.notify = true;
}

std::optional<WatchBatch> WatchCore::try_next() {
  std::unique_lock lock(mutex_);
  if (queue_.empty()) return std::nullopt;
  WatchBatch batch = std::move(queue_.front());
  queue_.pop_front();
  taken_ = batch.gap ? Revision{std::numeric_limits<std::int64_t>::max()} : batch.revision;
  queue_bytes_ -= std::min(queue_bytes_, weight(batch));
  if (!paused_ || queue_bytes_ > core_->tuning().watch_queue_bytes / 2) return batch;
  paused_ = false;
  lock.unlock();
  update_hub();
  return batch;
}

bool WatchCore::has_batch() const {
  std::scoped_lock lock(mutex_);
  return !queue_.empty();
}

std::optional<Error> WatchCore::ended() const {
  std::scoped_lock lock(mutex_);
  return queue_.empty() ? end_ : std::nullopt;
}

bool WatchCore::ready() const {
  std::scoped_lock lock(mutex_);
  return ready_;
}

std::chrono::milliseconds WatchCore::lag() const {
  const TimePoint heard_at = watch_hub(*core_).heard_at(this);
  std::scoped_lock lock(mutex_);
  const TimePoint fresh_at = at_tip_ ? std::max(fresh_at_, heard_at) : fresh_at_;
  return std::chrono::duration_cast<std::chrono::milliseconds>(BootClock::now() -
                                                               std::min(fresh_at, member_lag_.since()));
}

void WatchCore::request_progress() const {
  watch_hub(*core_).change([this](StreamPlan& plan, StreamPlan::Actions& /*unused*/) { plan.request_progress(this); });
}

Interruptions WatchCore::interruptions() const {
  std::scoped_lock lock(mutex_);
  Interruptions all = interruptions_;
  all.merge(member_lag_);
  return all;
}

ResponseHeader WatchCore::header() const {
  std::scoped_lock lock(mutex_);
  return header_;
}

Revision WatchCore::synced() const {
  std::scoped_lock lock(mutex_);
  return synced_locked();
}

Revision WatchCore::synced_unless_taken_after(Revision passed_on) const {
  std::scoped_lock lock(mutex_);
  const bool gap_ahead = !queue_.empty() && queue_.front().gap;
  return taken_ > passed_on || gap_ahead ? passed_on : synced_locked();
}

Revision WatchCore::synced_locked() const {
  const std::int64_t first = queue_.empty() ? next_ : number(queue_.front().revision);
  return Revision{std::max<std::int64_t>(first - 1, 0)};
}

}  // namespace conclave::inline v1::internal
