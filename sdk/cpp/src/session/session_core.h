// A lease and its keepalives. Timers and answers only change state under the mutex; the end is told on other threads.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

#include "client/core.h"
#include "conclave/session.h"
#include "runtime/local_queue.h"
#include "session/commit_markers.h"
#include "session/lease_requests.h"

namespace conclave::inline v1::internal {

Status check_ttl(std::chrono::seconds ttl);  // of a session, a registry, a candidate: 1 s to a day

class KeyAudit;

// Filled on first use by KeyAudit::of(), so that sessions do not depend on the lock layer.
struct KeyAuditSlot {
  std::once_flag created;
  std::shared_ptr<KeyAudit> audit;
};

class SessionCore final : public ResetListener, public std::enable_shared_from_this<SessionCore> {
 public:
  // Called on each change of state with the session's mutex held: it may only post work elsewhere.
  using Listener = std::function<void(SessionState, const std::string& why)>;

  SessionCore(std::shared_ptr<Core> core, const GrantedLease& granted, int keepalives_per_ttl, Listener listener);

  Core& core() { return *core_; }
  LocalQueue& queue() { return queue_; }      // for a name with one key per session, until that key is gone
  LocalQueue& waiters() { return waiters_; }  // for a name with one key per caller, until the caller's wait ends
  LocalQueue& wait_warnings() { return wait_warnings_; }  // has the names with a recent warning about a long wait
  KeyAuditSlot& key_audit() { return key_audit_; }
  SpareMarkers& spare_markers() { return spare_markers_; }
  std::uint64_t next_key_number() { return ++last_key_number_; }  // for keys that belong to one hold
  LeaseId lease() const { return lease_; }
  std::chrono::seconds ttl() const { return ttl_; }
  std::stop_token lost() const { return lost_.get_token(); }
  // Fires just before lost(). It is separate, so that a callback of the application cannot delay those of the SDK.
  std::stop_token lost_for_application() const { return lost_for_application_.get_token(); }
  bool held() const;
  std::chrono::milliseconds remaining() const;
  SessionState state() const;
  std::string why() const;  // it was lost
  bool closed() const;      // it was ended on purpose, which lose() logs with kInfo
  // What a call ends with that needs the session. It finds out by the clock, perhaps before any timer: whoever gets
  // this finds lost() fired. Not with a lock held.
  Task<Error> loss();
  Error loss_error() const;  // the same error, without waiting for lost()

  void start();
  // Final. The lease is revoked in the background, unless the caller does that or the session was left to expire.
  void lose(const std::string& why, bool revoke, LogLevel level = LogLevel::kWarning);
  void orphan();
  void keep_lease_when_lost();  // lose() then never revokes; the owner calls revoke_in_background()
  void revoke_in_background();
  void check_now();  // asks the server soon whether the lease lives
  Task<Status> revoke(Limit limit);
  void on_reset(const Reset& reset) override;  // a history that does not know the lease, or not what it protected

 private:
  void keep_alive();
  void on_answer(Result<Reply> reply);
  void on_timer();
  void arm();                                             // mutex_ held
  void keep_alive_at(TimePoint when);                     // mutex_ held
  void tell(SessionState state, const std::string& why);  // mutex_ held
  std::string explained(const std::string& why) const;    // mutex_ held

  const std::shared_ptr<Core> core_;
  const LeaseId lease_;
  const std::chrono::seconds ttl_;
  const int keepalives_per_ttl_;
  const std::uint64_t epoch_;  // of the history in which the lease was granted
  const Listener listener_;
  LocalQueue queue_;
  LocalQueue waiters_;
  LocalQueue wait_warnings_;
  std::atomic<std::uint64_t> last_key_number_{0};
  KeyAuditSlot key_audit_;
  SpareMarkers spare_markers_{lease_};
  std::stop_source lost_;
  std::stop_source lost_for_application_;

  mutable std::mutex mutex_;
  SessionState state_ = SessionState::kLive;
  std::string why_;
  std::string refusal_;     // why the server refuses keepalives, until one is acknowledged
  TimePoint acknowledged_;  // sending time of the last keepalive that was
  TimePoint deadline_;      // held() ends and lost() fires here, a little before the lease can expire
  bool closed_ = false;
  bool orphaned_ = false;
  bool keep_lease_ = false;
  bool asking_ = false;                // a keepalive is in flight
  std::shared_ptr<PendingCall> call_;  // that one
  Loop::TimerId check_timer_ = 0;
  Loop::TimerId keep_timer_ = 0;
};

}  // namespace conclave::inline v1::internal
