// The state of a Mutex, SharedMutex, Semaphore, MultiMutex or Election, or of a call that claims an item: one or more
// names, used through one Session.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/calls/drivers.h"
#include "conclave/call.h"
#include "conclave/contender.h"
#include "conclave/result.h"
#include "lock/held_keys.h"
#include "lock/lock_spec.h"
#include "session/session_lifetime.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kAsyncAcquisitionsMax = 32768;  // per Session; leaves half of a client's calls to the holders

// Returns a live session, waiting for the replacement of a lost one.
Task<Result<std::shared_ptr<SessionCore>>> live_session(const SessionSource& source, const LockSpec& spec, Limit limit);

// If the session reopens, an acquisition starts again on the new lease. Its tasks keep neither this object nor the
// client alive. Thread-safe.
class Claimant {
 public:
  // The names are acquired in the order of `specs`, which is not empty unless it is an error.
  Claimant(const Session& session, Result<std::vector<LockSpec>> specs);
  Claimant(const Session& session, LockSpec spec);

  Core& core() const { return *handle_->core(); }

  // `Held` is Lock, MultiLock, Claim or Leadership. `value` is that of a campaign.
  template <class Held>
  Task<Result<Held>> acquire(const LockOptions& options, std::string value = {}) const {
    return as<Held, Held>(handle_, lifetime_, holds(Mode::kWait, options, std::move(value)), options.max_hold);
  }
  template <class Held>
  Task<Result<std::optional<Held>>> try_acquire(const LockOptions& options, std::string value = {}) const {
    return as<std::optional<Held>, Held>(handle_, lifetime_, holds(Mode::kTry, options, std::move(value)),
                                         options.max_hold);
  }

  // These two block, and need a single name. The keys of the queue are oldest first, and read after this client's
  // earlier releases. A `limit` of zero returns all.
  Result<std::vector<KeyValue>> read_queue(const CallOptions& call, std::int64_t limit) const;
  Result<std::vector<Contender>> contenders(const CallOptions& call) const;

 private:
  enum class Mode : std::uint8_t { kWait, kTry };

  // Empty if Mode::kTry would have to wait.
  Task<Result<Holds>> holds(Mode mode, const LockOptions& options, std::string value) const;
  static Task<Result<Holds>> run(std::shared_ptr<SessionSource> source, Result<std::vector<LockSpec>> specs, Mode mode,
                                 Limit limit);
  static Task<Result<Holds>> on_lease(std::shared_ptr<SessionCore> session, const std::vector<LockSpec>& specs,
                                      Mode mode, Limit limit);

  template <class T, class Held>
  static Task<Result<T>> as(std::weak_ptr<Handle> client, std::weak_ptr<SessionLifetime> session,
                            Task<Result<Holds>> acquisition, MaxHold max_hold) {
    auto holds = co_await Task<Result<Holds>>(std::move(acquisition));
    if (!holds) co_return fail(std::move(holds.error()));
    if constexpr (!std::is_same_v<T, Held>) {
      if (holds->empty()) co_return T();
    }
    auto handle = client.lock();
    if (!handle) co_return fail(Core::closed_error());
    auto lifetime = session.lock();
    if (!lifetime) co_return fail(SessionLifetime::ended_error());
    co_return T(Access::make<Held>(std::move(handle), std::move(lifetime), std::move(*holds), max_hold));
  }

  const std::shared_ptr<Handle> handle_;
  const std::shared_ptr<SessionSource> source_;
  const std::weak_ptr<SessionLifetime> lifetime_;
  const Result<std::vector<LockSpec>> specs_;
};

}  // namespace conclave::inline v1::internal
