// The streams that carry the watches of one client.
//
// A new watch joins a running stream if that is duplex, which needs Conclave without an HTTP proxy in between.
//
// Other streams cannot gain a watch. So a new watch gets a stream of its own at once as long as there are
// few; beyond that, new ones share a stream, which also takes over the smallest others. What has lived for a while is
// gathered in one. A watch changes over without a gap: the new stream is asked for all from the watch's next revision
// on, and counts from the moment it accepts the watch; until then the old one does.
//
// A stream that was silent for a while is opened anew beside the old one, with a progress request behind it: that finds
// members that hang and connections that are dead without saying so, and asks how far the history has come, so that a
// later compaction is not mistaken for a loss. For the latter a busy one is opened anew too, a quarter as often.
//
// With several endpoints, the member of a silent stream is also probed. Once any call, probe or stream has failed on a
// member, its watches move. The old stream stays open until the new one confirms them, so a false alarm loses nothing.
// They also move when the heartbeats of their stream stop, which works behind a load balancer too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/history.h"
#include "codec/json.h"
#include "http/transport.h"
#include "runtime/loop.h"
#include "runtime/retry.h"
#include "watch/duplex_endpoints.h"
#include "watch/stream_watches.h"
#include "watch/watch_stream.h"

namespace conclave::inline v1::internal {

class WatchCore;

// Streams of less than kWatchesFull watches are small: there are at most kSmallStreams of them, twice that while they
// change over, and one when things are quiet. Nothing may be read before all is sent, so the answers to
// kWatchesMax requests must fit on the way.
constexpr std::size_t kSmallStreams = 8;
constexpr std::size_t kWatchesFull = 500;
constexpr std::size_t kWatchesMax = 1000;

// Safe from all threads. May lock a watch, so nothing here is called with the mutex of one held.
class WatchHub {
 public:
  explicit WatchHub(Core& core) : core_(core) {}
  ~WatchHub() { close_empty_streams(); }
  WatchHub(const WatchHub&) = delete;
  WatchHub& operator=(const WatchHub&) = delete;

  void update(const std::shared_ptr<WatchCore>& watch);  // does what the watch wishes (WatchCore::wish)
  void forget(const WatchCore* watch);
  TimePoint heard_at(const WatchCore* watch) const;  // when its stream said something last
  void endpoints_changed();                          // may be called with any mutex held
  std::string last_failure() const;                  // empty once a stream is established again
  void close_empty_streams();

 private:
  // Where a watch is. Both zero: it waits for a stream.
  struct Seat {
    std::weak_ptr<WatchCore> watch;
    std::uint64_t number = 0;   // orders the watches independently of their addresses
    std::uint64_t carrier = 0;  // the stream that counts
    std::uint64_t asked = 0;    // the one that was asked to take the watch, and has not answered
    std::int64_t watch_id = 0;  // on the carrier
  };
  struct Failure {
    std::string_view cause = {};  // a literal that continues "watch stream to <endpoint> "
    std::string detail = {};
    bool member_at_fault = true;
  };
  struct Carrier {
    std::uint64_t id = 0;
    std::size_t endpoint = 0;
    bool renewal = false;
    bool open_ended = false;
    History::Known known = {};
    // With the mutex held:
    std::shared_ptr<Stream> stream = nullptr;
    StreamWatches watches = {};
    std::size_t carried = 0;
    std::size_t asked = 0;
    std::uint64_t successor = 0;  // the stream that is about to take over all of it
    TimePoint opened_at{};
    TimePoint asked_at{};          // when `asked` last rose from zero
    TimePoint cancel_at = kNever;  // for the abandoned watches
    TimePoint heard_at{};
    TimePoint progress_at{};
    TimePoint probed_at{};
    TimePoint heartbeat_by = kNever;  // set once the member has sent a heartbeat
    bool suspect = false;             // its member has failed since it last confirmed a watch
    // On the thread that delivers, one at a time:
    LineCutter lines = {};
    bool confirmed = false;  // a watch
    bool works = false;
    Failure failure = {};  // set when a message handler returns false

    bool empty() const { return carried + asked == 0; }
  };
  using CarrierPtr = std::shared_ptr<Carrier>;
  // What must wait until the mutex is free: these may call back, or end a watch.
  struct After {
    std::vector<std::shared_ptr<Stream>> cancel = {};
    std::vector<std::shared_ptr<WatchCore>> watches = {};  // that a new stream is asked to take
    std::vector<std::shared_ptr<WatchCore>> held = {};     // that must not end before
    std::vector<Carrier*> from = {};                       // whose watches are among them
    std::vector<std::size_t> probe = {};                   // endpoints
    CarrierPtr fresh = nullptr;
  };
  template <class Change>
  void change(Change&& change) {
    After after;
    {
      std::scoped_lock lock(mutex_);
      change(after);
    }
    for (const auto& stream : after.cancel)
      if (stream) stream->cancel();
    for (const std::size_t endpoint : after.probe) probe(endpoint);
    if (after.fresh) launch(*after.fresh, after.watches);
  }

  // watch_hub.cc. With the mutex held:
  CarrierPtr find(std::uint64_t id) const;
  void leave(After& after, Seat& seat);
  void erase(After& after, std::uint64_t id);
  void lose(After& after, std::uint64_t id, const Failure& failure);  // it ended, or is no good
  void works();                                                       // a stream did more than begin
  std::vector<Carrier*> small() const;                                // the least first
  static bool movable(const Carrier& carrier);
  static bool is_wasteful(const Carrier& carrier);
  void take_waiting(After& after);
  void move(After& after, Carrier& from);
  void begin(After& after, bool renewal);
  void renew(After& after, TimePoint now);
  Failure unconfirmed(const Carrier& carrier) const;
  TimePoint answer_by(const Carrier& carrier) const;
  TimePoint renew_at(const Carrier& carrier) const;
  TimePoint gather_at() const;
  void open_later(std::chrono::nanoseconds delay);
  void check_later();

  void open();   // for those that wait; timer thread
  void check();  // for those that are late, silent or small; timer thread
  void launch(Carrier& carrier, const std::vector<std::shared_ptr<WatchCore>>& watches);

  // watch_hub_duplex.cc. With the mutex held:
  static bool is_duplex(const Carrier& carrier);
  bool accepts_watches(const Carrier& carrier, TimePoint now) const;
  bool add_to_running_stream(const std::shared_ptr<WatchCore>& watch, Seat& seat);
  void abandon(Carrier& carrier, std::int64_t watch_id);
  void close_if_empty(After& after, const Carrier& carrier);
  TimePoint tidy_at(const Carrier& carrier) const;
  void tidy(After& after, TimePoint now);

  // watch_hub_failover.cc
  void mark_suspects();
  void probe(std::size_t endpoint);
  // With the mutex held:
  TimePoint fail_over_at(const Carrier& carrier) const;
  void fail_over(After& after, TimePoint now);
  TimePoint probe_at(const Carrier& carrier) const;
  void plan_probes(After& after, TimePoint now);
  void report(const Carrier& carrier, const Failure& failure);  // once per endpoint and cause, until a recovery
  void report_recovery(const Carrier& carrier);

  // watch_hub_messages.cc: what a stream says, on the transport's threads. False: the stream is no good.
  void on_data(std::uint64_t id, std::string_view piece);
  void on_done(std::uint64_t id, const HttpReply& reply);
  bool on_line(Carrier& carrier, std::string_view line);
  bool on_oversized(Carrier& carrier, std::string_view start);
  bool on_created(Carrier& carrier, const Json& result);
  bool on_cancelled(Carrier& carrier, const Json& result, const std::shared_ptr<WatchCore>& watch);
  void on_progress(Carrier& carrier, const Json& result);
  bool on_error(Carrier& carrier, int status, std::string_view body);
  static bool unusable(Carrier& carrier, Failure failure);  // records the failure; returns false
  bool needs_login(const Error& error) const;
  bool reopen_with_valid_token(Carrier& carrier, const Error& why);  // returns false
  bool refuse_largest(Carrier& carrier, Error why);                  // returns false
  void end_all(Carrier& carrier, const Error& why);
  std::shared_ptr<WatchCore> watch_of(const Carrier& carrier, std::int64_t watch_id) const;

  Core& core_;
  mutable std::mutex mutex_;
  std::unordered_map<const WatchCore*, Seat> seats_;
  std::vector<const WatchCore*> waiting_;  // may also name some that wait no more
  std::map<std::uint64_t, CarrierPtr> carriers_;
  DuplexEndpoints duplex_;
  std::uint64_t last_id_ = 0;
  std::uint64_t last_seat_ = 0;
  std::uint64_t failed_ = 0;                                     // members, a bit for each, since something worked
  std::set<std::pair<std::size_t, std::string_view>> reported_;  // endpoint and cause
  std::string last_failure_;
  Backoff backoff_;
  TimePoint not_before_{};  // for new streams
  Loop::TimerId opening_ = 0;
  Loop::TimerId checking_ = 0;
  TimePoint checking_at_{};
};

// Returns the hub of `core`, creating it on first use. Thread-safe.
WatchHub& watch_hub(Core& core);

}  // namespace conclave::inline v1::internal
