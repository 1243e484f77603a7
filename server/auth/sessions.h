// The simple tokens that a member knows. Only their digests are replicated and stored, so neither the data
// directory nor a backup contains a usable token. Thread-safe; times are monotonic.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "auth/identity.h"
#include "base/bytes.h"
#include "base/thread.h"
#include "base/world.h"

namespace auth {

// A verified token.
class Session {
 public:
  using Time = std::chrono::nanoseconds;
  // Each use extends the expiry to `idle_ttl` from then; zero makes it fixed.
  Session(Identity identity, Time expiry, Time idle_ttl)
      : identity_(std::move(identity)), idle_ttl_(idle_ttl), expiry_(expiry) {}

  bool use(Time now);       // false if it has expired
  void extend(Time until);  // never shortens it
  // Makes use() fail once the token has been unused for `ttl`, if that is less than `idle_ttl`. expiry() is unaffected.
  void limit_idle_time(Time ttl);
  const Identity& identity() const { return identity_; }
  Time expiry() const { return expiry_.load(std::memory_order_relaxed); }

 private:
  const Identity identity_;
  const Time idle_ttl_;
  std::atomic<Time> expiry_;
  std::atomic<Time> early_by_{};
};

class Sessions {
 public:
  static constexpr size_t kCapacity = 200'000;

  // A token that states this member's TTL. No member lets it stay unused for longer, whatever its own TTL.
  std::string issue(Random& random) const;
  static Bytes digest_of(std::string_view token);

  explicit Sessions(Session::Time ttl, size_t capacity = kCapacity) : ttl_(ttl), capacity_(capacity) {}

  // Records a login or renewal from the Raft log. `age` is the time since that use of the token. When the table is
  // full, the least recently used tokens are dropped.
  void add(const Bytes& digest, Identity identity, Session::Time now, Session::Time age) EXCLUDES(mutex_);
  std::shared_ptr<Session> find(std::string_view token) const EXCLUDES(mutex_);  // null if unknown; may be expired

  struct Use {
    Bytes digest;
    Identity identity;
    Session::Time age;
  };
  // The unexpired tokens whose last use is at least `lead` later than the last one passed to add().
  std::vector<Use> uses(Session::Time now, Session::Time lead) const EXCLUDES(mutex_);

 private:
  struct Known {
    std::shared_ptr<Session> session;
    Session::Time replicated_expiry{};
  };
  void sweep(Session::Time now) REQUIRES(mutex_);

  const Session::Time ttl_;
  const size_t capacity_;
  mutable Mutex mutex_;
  std::unordered_map<Bytes, Known> sessions_ GUARDED_BY(mutex_);
  size_t sweep_at_ GUARDED_BY(mutex_) = 0;
};

}  // namespace auth
