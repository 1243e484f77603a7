// Whether the cluster still has the history that this client has seen.
//
// A store that was restored from older data responds with lower revisions than the client has seen. So does a lagging
// member, so a linearizable response decides, and one is requested if necessary. A different cluster ID or the revision
// jump of a recovery needs no such request. In each case, the listeners are notified once and the epoch rises.
//
// A restored store whose revision has passed all that was seen before anybody looked cannot be told from the old one.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/calls/request.h"
#include "conclave/result.h"
#include "conclave/types.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

class Core;

struct Reset {
  std::uint64_t epoch = 0;  // of the new history; the first one is 0
  Revision revision{};      // how far the new one was when that was found out
  std::string why = {};
};

class ResetListener {
 public:
  // On the timer thread: must not block. Does nothing for one who began in this epoch.
  virtual void on_reset(const Reset& reset) = 0;

 protected:
  ~ResetListener() = default;
};

// Safe from all threads.
class History {
 public:
  explicit History(Core& core) : core_(core) {}

  // What was known when a request left.
  struct Known {
    std::uint64_t epoch = 0;
    std::int64_t revision = 0;
  };
  Known known() const;
  std::uint64_t epoch() const { return known().epoch; }
  Reset last_reset() const;
  bool asking() const;  // whether a member lags is being found out
  // `epoch` is the one that what the listener knows comes from; if it is over already, it is told at once.
  void listen(std::weak_ptr<ResetListener> listener, std::uint64_t epoch);
  // Offers a key for the client's own small reads, so that they need no further permission. A key that the server has
  // `confirmed` as readable is not replaced by one that it has not.
  void readable(const std::string& key, bool confirmed);
  Result<Request> probe(bool serializable) const;  // a count-only range for that key
  // What the header of an answer said. `newest`: it is as new as the cluster, not only as the member that gave it.
  void heard(Revision revision, const Known& when_sent, bool newest);

 private:
  void ask_soon();  // mutex_ held
  void ask();
  void read_key();
  void answered(const Result<Reply>& reply);
  void replaced(Revision revision, std::string why);  // mutex_ held

  Core& core_;
  mutable std::mutex mutex_;
  std::int64_t seen_ = 0;         // the newest revision of this history
  std::uint64_t generation_ = 0;  // of the cluster, as Endpoints counts
  Reset last_;
  std::optional<std::string> key_;  // unset until a watch or lock offers one
  bool key_confirmed_ = false;
  bool seen_was_current_ = false;  // some response was as new as the cluster, so `seen_` is not from far in the past
  bool asking_ = false;
  TimePoint asked_at_{};
  std::vector<std::weak_ptr<ResetListener>> listeners_;
  std::size_t tidy_at_ = 64;  // as many listeners, and the dead ones go
};

}  // namespace conclave::inline v1::internal
