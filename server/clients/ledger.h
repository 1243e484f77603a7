// Charges connections, streams and calls to the clients that cause them, and enforces the limits on the first two.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/thread.h"
#include "clients/account.h"
#include "clients/pool.h"

namespace clients {

inline constexpr int64_t kStreamsMax = 65'536;          // of each StreamKind
inline constexpr int64_t kDelayedRefusalsMax = 65'536;  // not counting the first few of each connection
inline constexpr size_t kIdleAccountsMax = 4'096;

class Meter;

// The accounts and pools of one port. Thread-safe. It must outlive every use of its meters and slots.
class Ledger {
 public:
  explicit Ledger(int64_t connections_max, int64_t streams_max = kStreamsMax)
      : connections_(connections_max), streams_{Pool(streams_max), Pool(streams_max)} {}

  // Admits a connection from `address`, which may end in a port. Returns null if it is refused.
  std::shared_ptr<Meter> connect(std::string_view address);

  const Pool& connections() const { return connections_; }
  const Pool& streams(StreamKind kind) const { return streams_.at(kind); }
  std::vector<std::shared_ptr<Account>> accounts() const EXCLUDES(mutex_);

 private:
  friend class DelayedRefusal;
  friend class Meter;
  friend class StreamSlot;
  std::shared_ptr<Account> account(const std::string& address, const std::string& user,
                                   const std::shared_ptr<Account>& anonymous) EXCLUDES(mutex_);
  void forget_idle_accounts() REQUIRES(mutex_);

  Pool connections_;
  std::array<Pool, 2> streams_;
  std::atomic<int64_t> kept_over_share_{0};  // connections beyond a share that stay open for their leases
  std::atomic<int64_t> light_refusals_{0};   // DelayedRefusal objects that are among the first few of their connections
  std::atomic<int64_t> heavy_refusals_{0};   // the others
  mutable Mutex mutex_;
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Account>> accounts_ GUARDED_BY(mutex_);
  size_t forget_at_ GUARDED_BY(mutex_) = 2 * kIdleAccountsMax;
};

// One call, or one request on a stream.
struct Call {
  std::string_view key = {};
  int64_t written_bytes = 0;  // the size of a request that writes `key`
};

// The charges of one connection. Its traffic belongs to the user of its latest call.
class Meter {
 public:
  Meter(Ledger& ledger, std::shared_ptr<Account> anonymous, bool over_share);

  // True if the address already held its share of the connections. Call must_close() a little later.
  bool over_share() const { return over_share_; }
  bool must_close();  // true, and counted as a refusal, if the address is still over its share
  bool room_is_short() const { return ledger_.connections_.is_nearly_exhausted(); }
  bool must_evict();  // for an idle connection: true if it is to make room for a new one of its address

  // The connection's I/O thread.
  void renewed_lease(std::chrono::seconds ttl) { renewed_for_ = std::max(renewed_for_, ttl); }
  // True until the leases that the connection has renewed can expire, but for at most 30 s. It is not closed to make
  // room until then. A renewal counts from the next call of this function. Connections beyond a share qualify only up
  // to 1/64 of the limit, so that a leak of such connections leaves room for new ones.
  bool keeps_lease(std::chrono::nanoseconds now);
  bool has_only_ordinary_streams() const { return streams_[kOrdinaryStream] > 0 && streams_[kKeepaliveStream] == 0; }
  void received(int64_t bytes) { uncharged_bytes_.fetch_add(bytes, std::memory_order_relaxed); }
  void sent(int64_t bytes) EXCLUDES(mutex_);
  void close() EXCLUDES(mutex_);  // once

  // Any thread, also after close().
  void count(const std::string& user, const Call& call) EXCLUDES(mutex_);

 private:
  friend class DelayedRefusal;
  friend class StreamSlot;
  const std::shared_ptr<Account>& switch_to(const std::string& user) REQUIRES(mutex_);
  std::shared_ptr<Account> account_of(const std::string& user) EXCLUDES(mutex_);

  Ledger& ledger_;
  const std::shared_ptr<Account> anonymous_;
  const bool over_share_;
  std::atomic<int64_t> uncharged_bytes_{0};  // a request arrives before its user is known
  // The I/O thread's.
  std::array<int64_t, 2> streams_{};  // by StreamKind
  int64_t delayed_refusals_ = 0;
  std::chrono::seconds renewed_for_{0};
  std::chrono::nanoseconds lease_until_{0};
  bool kept_over_share_ = false;
  Mutex mutex_;
  std::shared_ptr<Account> account_ GUARDED_BY(mutex_);
  bool closed_ GUARDED_BY(mutex_) = false;
};

// The charges of one stream, which end with this object. Use it on the connection's I/O thread.
class StreamSlot {
 public:
  // Returns null if the stream is refused.
  static std::unique_ptr<StreamSlot> take(std::shared_ptr<Meter> meter, const std::string& user, StreamKind kind);
  ~StreamSlot();
  StreamSlot(const StreamSlot&) = delete;
  StreamSlot& operator=(const StreamSlot&) = delete;

  // Counts a request. The stream moves to `user`, whom a lagging member may not have recognized at first.
  void count(const std::string& user, const Call& call);
  // `new_key` is the key of a watch that has just been requested, if any.
  void set_watches(int64_t watches, std::string_view new_key = {});

 private:
  StreamSlot(std::shared_ptr<Meter> meter, std::shared_ptr<Account> account, StreamKind kind);
  void charge(int64_t sign);

  const std::shared_ptr<Meter> meter_;
  std::shared_ptr<Account> account_;
  const StreamKind kind_;
  int64_t watches_ = 0;
};

// Paces the retries of refused streams. etcd's Go client reopens a watch stream at most 100 ms after Unavailable, and
// may log in each time, so the member withholds the error while this object exists. The delay grows with the number of
// such objects, which bounds the rate of all retries together. The first few of each connection are counted apart, so
// that they do not wait behind a leak. Use it on the connection's I/O thread.
class DelayedRefusal {
 public:
  // Returns null if the member has kDelayedRefusalsMax of them and this connection has more than a few.
  static std::unique_ptr<DelayedRefusal> start(std::shared_ptr<Meter> meter, std::chrono::nanoseconds now);
  ~DelayedRefusal();
  DelayedRefusal(const DelayedRefusal&) = delete;
  DelayedRefusal& operator=(const DelayedRefusal&) = delete;

  // Returns when to send the error, on the clock that was passed to start(). That moves closer when a leak ends.
  std::chrono::nanoseconds due() const;

 private:
  DelayedRefusal(std::shared_ptr<Meter> meter, std::atomic<int64_t>& count, std::chrono::nanoseconds now);

  const std::shared_ptr<Meter> meter_;
  std::atomic<int64_t>& count_;  // of the ledger; includes this object
  const int64_t ahead_;          // that count before this object
  const std::chrono::nanoseconds started_;
};

}  // namespace clients
