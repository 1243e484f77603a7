// What one client holds on this member, and what it has done recently. A client is one user at one address.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/thread.h"

namespace clients {

// Keepalive streams have their own limit, so that leaked watches cannot cost anyone a lease.
enum StreamKind : uint8_t { kOrdinaryStream, kKeepaliveStream };

// Returns the kind of the streams of a gRPC method.
inline StreamKind stream_kind(std::string_view method) {
  return method == "/etcdserverpb.Lease/LeaseKeepAlive" ? kKeepaliveStream : kOrdinaryStream;
}

// A sum over the current and the previous period. Thread-safe, but only one thread may call roll().
class RecentSum {
 public:
  // Returns the total of all periods before this addition.
  int64_t add(int64_t amount) { return total_.fetch_add(amount, std::memory_order_relaxed); }
  void roll() { previous_start_ = current_start_.exchange(total_.load()); }
  int64_t value() const {
    const int64_t start = previous_start_.load();
    return total_.load() - start;
  }

 private:
  std::atomic<int64_t> total_{0};
  std::atomic<int64_t> current_start_{0};
  std::atomic<int64_t> previous_start_{0};
};

// The beginning of one key among those that a client uses. Thread-safe.
class KeySample {
 public:
  // Keeps `key` once in every `step` of a growing total, so a key is kept in proportion to its part of that total.
  void offer(std::string_view key, int64_t total_before, int64_t amount, int64_t step) {
    constexpr size_t kKeyBytesMax = 128;
    if (key.empty() || (filled_.load() && total_before / step == (total_before + amount) / step)) return;
    const MutexLock lock(mutex_);
    key_ = key.substr(0, kKeyBytesMax);
    filled_ = true;
  }
  std::string key() const {
    const MutexLock lock(mutex_);
    return key_;
  }

 private:
  std::atomic<bool> filled_{false};
  mutable Mutex mutex_;
  std::string key_ GUARDED_BY(mutex_);
};

// Thread-safe.
struct Account {
  Account(std::string the_address, std::string the_user, std::shared_ptr<Account> the_anonymous)
      : address(std::move(the_address)), user(std::move(the_user)), anonymous(std::move(the_anonymous)) {}

  const std::string address;
  const std::string user;
  const std::shared_ptr<Account> anonymous;  // the account of this address without a user; null in that account

  std::atomic<int64_t> address_connections{0};    // of all users; counted only in the account without a user
  std::atomic<int64_t> evictions_due{0};          // likewise: idle connections that are to make room for new ones
  std::atomic<int64_t> connections{0};            // whose latest call came from this user
  std::array<std::atomic<int64_t>, 2> streams{};  // by StreamKind
  std::atomic<int64_t> watches{0};
  RecentSum calls;
  RecentSum bytes;
  RecentSum written_bytes;
  KeySample call_key;
  KeySample watch_key;
  KeySample write_key;
};

}  // namespace clients
