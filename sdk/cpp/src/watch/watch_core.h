// One watch: a position in the history, and the queue for its reader.
//
// `next_` is the first revision that may have events not yet queued. Whatever becomes of the stream that carries the
// watch (watch_hub.h), the next one starts there, and what a stream repeats is dropped, so each event is queued exactly
// once.
#pragma once

#include <chrono>
#include <condition_variable>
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
#include "watch/known_keys.h"
#include "watch/watch_hub.h"

namespace conclave::inline v1::internal {

class WatchCore final : public ResetListener, public std::enable_shared_from_this<WatchCore> {
 public:
  // `epoch`: of the history that `options.from` comes from.
  WatchCore(std::shared_ptr<Core> core, WatchOptions options, std::uint64_t epoch);
  WatchCore(const std::shared_ptr<Core>& core, WatchOptions options)
      : WatchCore(core, std::move(options), core->history().epoch()) {}
  ~WatchCore();

  void start();
  void end(Error why);  // at most once effective

  // `listener` runs after something was queued or the watch ended; on a transport or timer thread, so it must not
  // block.
  void set_listener(std::function<void()> listener);
  Result<WatchBatch> next(TimePoint deadline, const std::stop_token& stop);
  std::optional<WatchBatch> try_next();
  bool has_batch() const;
  std::optional<Error> ended() const;  // once the queue is empty
  Status wait_ready(TimePoint deadline, const std::stop_token& stop);
  Revision synced() const;
  ResponseHeader header() const;
  std::chrono::milliseconds lag() const;
  Interruptions interruptions() const;  // each lasts from the request for a new stream until a member confirms one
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
  void refuse(std::uint64_t stream, const Error& why);

 private:
  // What must not be done with the mutex held.
  struct After {
    bool notify = false;
    bool wish = false;  // it has changed
    bool list = false;
    std::shared_ptr<Call> cancel = nullptr;
  };
  template <class Change>
  void change(Change&& change) {
    After after;
    std::function<void()> listener;
    {
      std::scoped_lock lock(mutex_);
      change(after);
      if (after.notify) {
        wake_.notify_all();
        listener = listener_;
      }
    }
    if (after.cancel) after.cancel->cancel(Code::kCancelled, "it is not needed any more");
    if (after.wish) watch_hub(*core_).update(shared_from_this());
    if (after.list) list();
    if (listener) listener();
  }

  // With the mutex held:
  void stop(After& after, Error why);
  void gap(After& after, Revision resume, std::string reason, bool replaced);
  void queue(After& after, WatchBatch batch);
  void leave_streams(After& after);
  void begin_at(std::int64_t revision);

  // watch_relist.cc
  void list();  // when it is our turn
  void ask(Throttle::Pass pass);
  void list_later(std::chrono::milliseconds delay);
  void listed(const Result<Reply>& reply, std::uint64_t turn, std::uint64_t epoch);

  const std::shared_ptr<Core> core_;
  const WatchOptions options_;

  mutable std::mutex mutex_;
  std::condition_variable_any wake_;
  std::function<void()> listener_;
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
  WatchBatch unfinished_;  // the last revision of a fragment, which the next fragment may continue
  bool requested_ = false;
  bool ready_ = false;
  bool paused_ = false;  // the queue is full; no stream carries the watch until half of it is read
  std::optional<Error> end_;
  ResponseHeader header_;
  std::deque<WatchBatch> queue_;
  std::size_t queue_bytes_ = 0;

  Interruptions interruptions_;
  TimePoint fresh_at_;    // when a member said that nothing is missing
  bool at_tip_ = false;   // and since then the stream has told all as it came
  bool listing_ = false;  // the range is read; no stream carries the watch until that is done
  std::uint64_t list_turn_ = 0;
  std::shared_ptr<Call> list_call_;
  Backoff list_backoff_;
  KnownKeys known_;
  std::optional<Gap> gap_;     // to be told with the difference
  bool gap_replaced_ = false;  // by another history
};

// A watch with its owner's hold on the client: ended when the owner or the client ends.
class OwnedWatch {
 public:
  // Checks the options; does not start it.
  static Result<std::shared_ptr<OwnedWatch>> make(const Client& client, WatchOptions options);
  OwnedWatch(std::shared_ptr<Handle> handle, WatchOptions options);
  ~OwnedWatch();
  OwnedWatch(const OwnedWatch&) = delete;
  OwnedWatch& operator=(const OwnedWatch&) = delete;

  Core& core() { return *handle_->core(); }
  WatchCore* operator->() { return watch_.get(); }
  void close();

 private:
  const std::shared_ptr<Handle> handle_;
  const std::shared_ptr<WatchCore> watch_;
  std::uint64_t closer_ = 0;
};

}  // namespace conclave::inline v1::internal
