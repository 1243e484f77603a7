// Decides which stream carries which watch. It opens nothing itself, but returns Actions for the WatchHub.
//
// A new watch joins a running stream if that is duplex, which needs Conclave without an HTTP proxy in between.
//
// Other streams cannot gain a watch. A new watch therefore gets a stream of its own while there are few. Beyond that,
// new ones share a stream, which also takes over the smallest others. Streams that have lived for a while are merged. A
// watch changes over without a gap: the new stream starts at the watch's next revision, and counts from the moment it
// confirms the watch. Until then the old one does.
//
// A stream that was silent for a while is renewed: a new one opens beside it and requests progress. That detects
// stalled members and dead connections, and advances the watches, so that a later compaction is not mistaken for a
// loss. For that reason a busy stream is renewed too, a quarter as often.
//
// With several endpoints, the member of a silent stream is also probed. Once any call, probe or stream has failed on a
// member, its watches move. They also move when the heartbeats of their stream stop, which works behind a load
// balancer.
//
// Each member that carries watches also gets a periodic lag check (lag_check.h). If it fails, the watches count as
// interrupted until their member, the same or another, passes one, and their streams are renewed at doubling
// intervals.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "watch/carrier.h"
#include "watch/duplex_endpoints.h"
#include "watch/stream_failures.h"

namespace conclave::inline v1::internal {

class WatchCore;

// Not thread-safe. It locks watches, so their mutexes must not be held.
class StreamPlan {
 public:
  using Watches = std::vector<std::shared_ptr<WatchCore>>;

  // Work that may call back or end a watch, and so must wait until the hub's mutex is released.
  struct Actions {
    std::vector<std::shared_ptr<Stream>> cancel = {};
    std::vector<std::size_t> probe = {};  // endpoints
    std::uint64_t check_lag = 0;          // a bit for each endpoint
    bool lagged = false;                  // the previous lag check failed
    std::shared_ptr<const Carrier> open = nullptr;
    Watches watches = {};  // for `open`
    Watches held = {};     // must not be destroyed earlier
  };

  explicit StreamPlan(Core& core) : core_(core), failures_(core) {}

  void update(Actions& actions, const std::shared_ptr<WatchCore>& watch);  // follows WatchCore::wish()
  void forget(Actions& actions, const WatchCore* watch);
  TimePoint heard_at(const WatchCore* watch) const;
  void request_progress(const WatchCore* watch);

  TimePoint next_due() const;
  void run_due(Actions& actions);

  // Returns the watch that the next "created" response is for: null if it has left, and nothing if none is expected.
  std::optional<std::shared_ptr<WatchCore>> confirm(Actions& actions, Carrier& carrier, std::int64_t watch_id);
  void lose(Actions& actions, std::uint64_t id, const StreamFailure& failure);  // its watches need another stream
  void close_if_empty(Actions& actions, const Carrier& carrier);                // one duplex stream is kept
  void close_empty_streams(Actions& actions);
  void mark_suspects();
  // Applies the result of a lag check. Returns true if lagging streams are to move.
  bool on_lag_check(Actions& actions, std::size_t endpoint, TimePoint sent_at, bool lags);

  Carrier* find(std::uint64_t id) const;  // null once it is closed
  StreamFailures& failures() { return failures_; }
  DuplexEndpoints& duplex() { return duplex_; }

 private:
  // Where a watch is. If both streams are zero, it waits for one.
  struct Assignment {
    std::weak_ptr<WatchCore> watch;
    std::uint64_t number = 0;   // orders the watches independently of their addresses
    std::uint64_t carrier = 0;  // the stream that counts
    std::uint64_t asked = 0;    // the one that has not confirmed it yet
    std::int64_t watch_id = 0;  // on the carrier
  };

  bool accepts_watches(const Carrier& carrier) const;
  bool add_to_running_stream(const std::shared_ptr<WatchCore>& watch, Assignment& assignment);
  void leave(Actions& actions, Assignment& assignment);
  void erase(Actions& actions, std::uint64_t id);
  std::vector<Carrier*> carriers_where(const std::function<bool(const Carrier&)>& wanted) const;
  std::vector<Carrier*> small_streams() const;  // the smallest first

  void open_later(std::chrono::nanoseconds delay);
  void open_for_waiting(Actions& actions);
  void move(Actions& actions, Carrier& from);  // to the stream that begin() opens next
  Carrier* begin(Actions& actions, bool renewal);

  void drop_unconfirmed(Actions& actions);
  void fail_over(Actions& actions);
  void renew(Actions& actions);
  TimePoint merge_at() const;
  TimePoint probe_at(const Carrier& carrier) const;
  TimePoint confirm_by(const Carrier& carrier) const;

  Core& core_;
  StreamFailures failures_;
  DuplexEndpoints duplex_;
  std::unordered_map<const WatchCore*, Assignment> assignments_;
  std::vector<const WatchCore*> waiting_;  // may also name some that no longer wait
  std::map<std::uint64_t, std::shared_ptr<Carrier>> carriers_;
  std::uint64_t last_id_ = 0;
  std::uint64_t last_assignment_ = 0;
  TimePoint open_at_ = kNever;  // for the waiting watches
  TimePoint lag_check_at_ = kNever;
  TimePoint lag_check_ends_at_{};        // the latest one
  std::uint64_t failed_lag_checks_ = 0;  // in a row
};

}  // namespace conclave::inline v1::internal
