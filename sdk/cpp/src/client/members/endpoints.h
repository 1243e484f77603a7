// The members a client knows, which of them to use next, and which have failed. Safe from all threads.
#pragma once

#include <atomic>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/members/latency_ranking.h"
#include "client/members/outage_log.h"
#include "conclave/client.h"
#include "http/transport.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kEndpointsMax = 64;

// A set of endpoints has one bit for each index.
constexpr std::uint64_t endpoint_bit(std::size_t i) { return std::uint64_t{1} << i; }
std::vector<std::size_t> endpoint_indexes(std::uint64_t set);
std::size_t pick_endpoint(std::uint64_t set, std::uint64_t random);  // `set` must not be empty

// An index stays valid for the life of the object. Only active endpoints are chosen; reports on others are ignored.
class Endpoints {
 public:
  struct Ranking {
    std::uint64_t active = 1;
    std::uint64_t healthy = active;
    std::size_t in_use = 0;
  };

  // 1 to kEndpointsMax URLs, which become the active endpoints.
  explicit Endpoints(const std::vector<std::string>& urls, Credentials credentials = {},
                     std::shared_ptr<Transport> transport = system_transport());

  std::uint64_t active() const { return active_; }  // never empty
  std::size_t size() const { return static_cast<std::size_t>(std::popcount(active())); }
  std::string url(std::size_t i) const;
  std::shared_ptr<Member> member(std::size_t i) const;
  bool backlogged() const { return transport_->backlogged(); }

  // Returns the index of `url`, adding it as an inactive endpoint if it is new. A full table reuses an inactive index
  // that is not in `keep`; nothing is returned if there is none.
  std::optional<std::size_t> find_or_add(const std::string& url, std::uint64_t keep);
  void set_active(std::uint64_t set);  // an empty set is ignored

  // The one in use, or the next that is not in `tried` (a bit for each) and not failing; if need be one that is.
  std::size_t choose(std::uint64_t tried);
  Ranking ranking() const;
  void move_to(std::size_t i);                        // makes it the one in use, unless it is failing or slow
  void measured(const LatencyRanking::Sample& call);  // a small call has succeeded; a slow member may be left
  bool any_untried(std::uint64_t tried) const { return (active() & ~tried) != 0; }

  // It did not respond, or cannot work: others come first until it recovers. `since` is the start of a wait that
  // failed. If the last healthy member has responded after that, only one connection is dead, and the report is
  // ignored.
  void bad(std::size_t i, std::string_view cause, TimePoint since = kNever);
  // A caller stopped waiting for a request sent at `sent_at`. The member has not failed, but it may respond to probes
  // only. Once its requests have been unanswered for `limit`, a healthy member becomes the one in use.
  void unanswered(std::size_t i, TimePoint sent_at, std::chrono::milliseconds limit);
  TimePoint responded_at(std::size_t i) const;
  void good(std::size_t i);                       // it answered
  void recovered(std::size_t i);                  // it answers again, but another one is in use
  bool connected() const;                         // one answered, and not all have failed since
  std::uint64_t failing() const;                  // a bit for each that failed and has not answered since
  void heard() { heard_at_ = BootClock::now(); }  // from any member; good() and recovered() imply it
  TimePoint heard_at() const { return heard_at_; }
  std::string with_dns_problem(std::size_t i, std::string cause) const;
  // The last error other than a timeout, until the endpoint recovers. It explains the timeouts of other calls.
  void set_last_error(std::size_t i, Error error);
  std::optional<Error> last_error(std::size_t i) const;
  // Runs after connected(), failing() or active() changed, or the client has moved to a faster member, on the thread
  // that caused it. To be set before anything else is done.
  void set_listener(std::function<void()> listener) { listener_ = std::move(listener); }
  // Receives failures and recoveries in order, with the mutex held. Set it together with the listener.
  void set_logger(std::function<void(LogLevel, std::string)> logger) { logger_ = std::move(logger); }

  // Whether member `i`, which reports this cluster id, belongs to the cluster known so far. When all that answer share
  // a new id, the cluster was replaced (restored from a backup): then that one is known, and the generation rises.
  // A response to a request from before that moment cannot replace it again.
  bool belongs(std::size_t i, std::uint64_t cluster, TimePoint sent_at);
  std::uint64_t generation() const;

 private:
  struct Entry {
    std::string url = {};
    std::shared_ptr<Member> member = nullptr;
    TimePoint responded_at{};
    TimePoint unanswered_since = kNever;  // of the requests that were abandoned after the last response
    std::uint64_t cluster = 0;            // as it reported last, if it still answers
    OutageLog outages = {};
    std::optional<Error> last_error = {};
  };

  template <class Change>
  void change(Change&& change);
  // With the mutex held:
  Entry new_entry(const std::string& url) const;
  bool is_active(std::size_t i) const { return (active() & endpoint_bit(i)) != 0; }
  std::optional<std::size_t> next_in(std::uint64_t set, std::size_t from) const;
  void clear_failure(std::size_t i);
  void log_failure(std::size_t i, std::string_view cause, bool was_in_use);

  const Credentials credentials_;
  const std::shared_ptr<Transport> transport_;
  std::function<void()> listener_;
  std::function<void(LogLevel, std::string)> logger_;
  std::atomic<TimePoint> heard_at_{TimePoint{}};
  mutable std::mutex mutex_;  // guards everything below; active_ may be read without it
  std::vector<Entry> entries_;
  std::atomic<std::uint64_t> active_{0};
  std::size_t current_ = 0;
  TimePoint moved_at_{};  // by move_to(), measured() or unanswered()
  LatencyRanking latencies_;
  std::size_t last_reused_ = 0;
  bool connected_ = false;
  std::uint64_t failing_ = 0;
  std::uint64_t cluster_ = 0;
  std::uint64_t generation_ = 0;
  TimePoint replaced_at_ = TimePoint::min();
};

}  // namespace conclave::inline v1::internal
