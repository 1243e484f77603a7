// One watch stream as the StreamPlan sees it, and when it needs attention. Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "client/core.h"
#include "http/transport.h"
#include "watch/stream_watches.h"

namespace conclave::inline v1::internal {

// Streams of fewer than kWatchesFull watches are small. There are at most kSmallStreams of them, twice that while they
// change over, and one when things are quiet. Nothing may be read before all is sent, so the responses to kWatchesMax
// requests must fit in the socket buffers.
constexpr std::size_t kSmallStreams = 8;
constexpr std::size_t kWatchesFull = 500;
constexpr std::size_t kWatchesMax = 1000;

// A renewed stream requests progress after this, when the server has caught up with its watches.
constexpr std::chrono::milliseconds kProgressDelay{500};

struct Carrier {
  static constexpr int kBusyFactor = 4;  // a busy stream is renewed this much later than a silent one

  const Tuning& tuning;
  std::uint64_t id = 0;
  std::size_t endpoint = 0;
  bool renewal = false;
  bool open_ended = false;
  History::Known known = {};

  std::shared_ptr<Stream> stream = nullptr;
  StreamWatches watches = {};
  std::size_t carried = 0;      // confirmed watches
  std::size_t asked = 0;        // unconfirmed ones
  std::uint64_t successor = 0;  // the stream that is about to take over all of them
  bool suspect = false;         // its member has failed since it last confirmed a watch
  // Its member has failed a lag check, or the calls have left it. It is never reset, because an attempt to move
  // interrupts the watches until another one succeeds.
  bool must_move = false;
  bool progress_wanted = false;  // by Watch::request_progress()

  TimePoint opened_at = BootClock::now();
  TimePoint asked_at{};          // when `asked` last rose from zero
  TimePoint cancel_at = kNever;  // for the abandoned watches
  TimePoint heard_at = opened_at;
  TimePoint progress_at = opened_at;
  TimePoint probed_at{};
  TimePoint transfer_at{};          // when it last received part of a message that is still incomplete
  TimePoint heartbeat_by = kNever;  // set once the member has sent a heartbeat

  bool empty() const { return carried + asked == 0; }
  bool movable() const { return asked == 0 && successor == 0 && carried > 0; }
  bool duplex() const { return open_ended && stream && stream->duplex(); }

  // Many of its watches have ended, and it cannot cancel them.
  bool wasteful() const {
    constexpr std::size_t kEndedMax = 16;
    return !duplex() && watches.abandoned() > carried + kEndedMax;
  }

  // A stream that is due for renewal has no room, because it can move only when all its watches are confirmed.
  bool has_room(TimePoint now) const {
    const TimePoint until = empty() ? heard_at + tuning.watch_quiet : renew_at();
    return duplex() && successor == 0 && !suspect && !must_move && now < std::min(until, heartbeat_by) &&
           carried + asked < kWatchesMax;
  }

  // The watch has left, but the member still serves it.
  void abandon(std::int64_t watch_id) {
    constexpr std::chrono::milliseconds kCancelDelay{100};  // most cancellations go with the next request instead
    watches.abandon(watch_id);
    if (open_ended && cancel_at == kNever) cancel_at = after(kCancelDelay);
  }

  TimePoint confirm_by(bool has_healthy_alternative) const {
    if (asked == 0) return kNever;
    return std::max(heard_at, asked_at) +
           (suspect && has_healthy_alternative ? tuning.call_quiet : tuning.watch_create) +
           (renewal ? kProgressDelay : std::chrono::milliseconds(0));
  }

  TimePoint renew_at() const {
    if (must_move || progress_wanted) return opened_at;
    const TimePoint due = std::min(heard_at + tuning.watch_quiet, progress_at + kBusyFactor * tuning.watch_quiet);
    return renewal ? std::max(due, opened_at + kProgressDelay + tuning.watch_quiet) : due;  // after its own progress
  }

  // The minimum age limits the rate of new streams when calls keep timing out.
  TimePoint fail_over_at() const {
    if (!movable()) return kNever;
    return suspect ? opened_at + tuning.call_quiet : heartbeat_by;
  }

  TimePoint probe_at() const {
    return carried == 0 || suspect ? kNever : std::max(heard_at, probed_at) + tuning.watch_probe;
  }

  TimePoint tidy_at() const { return std::min(cancel_at, empty() ? heard_at + tuning.watch_quiet : kNever); }
};

}  // namespace conclave::inline v1::internal
