// One watch: a position in the history, and the queue for its reader.
//
// `next_` is the first revision that may have events not yet queued. Whatever becomes of the stream that carries the
// watch (stream_plan.h), the next one starts there, and what a stream repeats is dropped, so each event is queued
// exactly once.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "conclave/watch.h"
#include "watch/interruptions.h"
#include "watch/watch_reader.h"

namespace conclave::inline v1::internal {

class WatchCore final : public WatchReader, public ResetListener, public std::enable_shared_from_this<WatchCore> {
 public:
  // `epoch`: of the history that `options.from` comes from.
  WatchCore(std::shared_ptr<Core> core, WatchOptions options, std::uint64_t epoch);
  WatchCore(const std::shared_ptr<Core>& core, WatchOptions options)
      : WatchCore(core, std::move(options), core->history().epoch()) {}
  ~WatchCore() override;

  void start() override;
  void end(Error why) override;
  std::optional<WatchBatch> try_next() override;
  bool has_batch() const override;
  std::optional<Error> ended() const override;
  bool ready() const override;
  Revision synced() const override;
  ResponseHeader header() const override;
  std::chrono::milliseconds lag() const override;
  void request_progress() const override;

  // For a reader that passes batches on: synced(), or `passed_on` if try_next() has returned something newer.
  Revision synced_unless_taken_after(Revision passed_on) const;
  // Each lasts from the request for a new stream until a member confirms one, or from a failed lag check to a passed
  // one.
  Interruptions interruptions() const;
  bool was_resumed() const;                    // it was requested from more than one stream
  void on_reset(const Reset& reset) override;  // tells a gap and goes on in the new history

  // For the hub. `stream` is the one that was asked or that speaks; the word of any but the last asked one that
  // accepted the watch is dropped.
  enum class Wish : std::uint8_t {
    kStay,   // where it is, be that a stream or the queue for one
    kMove,   // to a stream that is asked from now on
    kLeave,  // it wants nothing: ended, or its reader is far behind
  };
  Wish wish() const;
  bool was_requested() const;  // from any stream
  std::size_t range_bytes() const {
    return options_.key.size() + (options_.prefix ? options_.key : options_.range_end).size();
  }
  std::string create_request(std::uint64_t stream);
  void on_created(std::uint64_t stream, std::int64_t revision);
  void on_events(std::uint64_t stream, const Json& result);
  void on_progress(std::uint64_t stream, std::int64_t revision);
  void on_compacted(std::uint64_t stream, std::int64_t revision);
  void on_oversized(std::uint64_t stream);  // the stream skips a message for this watch
  void on_lag_check(TimePoint sent_at, bool lags);
  bool member_lags() const;  // by the latest check
  void refuse(std::uint64_t stream, const Error& why);

 private:
  // What must not be done with the mutex held.
  struct After {
    bool notify = false;
    bool wish = false;  // it has changed
  };
  template <class Change>
  void change(Change&& change) {
    After after;
    {
      std::scoped_lock lock(mutex_);
      change(after);
    }
    if (after.wish) update_hub();
    if (after.notify) notify();
  }
  void update_hub();
  void start_after(Revision revision, std::uint64_t epoch) override;

  // With the mutex held:
  void stop(After& after, Error why);
  void gap(After& after, Revision resume, std::string reason);
  void queue(After& after, WatchBatch batch);
  void leave_streams(After& after);
  void begin_at(std::int64_t revision);

  Revision synced_locked() const;

  const WatchOptions options_;

  mutable std::mutex mutex_;
  std::uint64_t stream_ = 0;  // the one that counts
  std::uint64_t asked_ = 0;   // the last one that was asked, until it accepts
  std::uint64_t epoch_ = 0;   // of the history that next_ belongs to
  std::int64_t next_ = 0;     // 0: not known before the first answer
  // All events up to here are queued, or before the beginning. `next_` may be further, as a member said so; etcd before
  // 3.5.8 says it too early (its issue 15220), so what comes after all is not dropped.
  std::int64_t queued_ = 0;
  std::int64_t switched_at_ = 0;  // next_ when stream_ took over
  // Set after an oversized message, and not before: etcd needs quadratic time to split many small events.
  bool fragments_ = false;
  WatchBatch unfinished_;             // the last revision of a fragment, which the next fragment may continue
  bool asked_without_start_ = false;  // the last request left the first revision to the member
  bool requested_ = false;
  bool resumed_ = false;
  bool ready_ = false;
  bool paused_ = false;  // the queue is full; no stream carries the watch until half of it is read
  std::optional<Error> end_;
  ResponseHeader header_;
  std::deque<WatchBatch> queue_;
  std::size_t queue_bytes_ = 0;

  Interruptions interruptions_;
  Interruptions member_lag_;
  TimePoint fresh_at_;   // when a member said that nothing is missing
  bool at_tip_ = false;  // and since then the stream has told all as it came
  Revision taken_{};     // of the last batch that try_next() returned; the maximum after a gap
};

}  // namespace conclave::inline v1::internal
