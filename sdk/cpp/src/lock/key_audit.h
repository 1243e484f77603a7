// Periodically compares a session's lock keys with those in the cluster.
//
// A restore changes keys without a watch event, and History misses it if the cluster keeps its ID and its revision is
// not lower. Released keys then exist again under a live lease, and held keys are gone. The audit deletes the former
// and reports the latter. A late request can also create a released key again, so the audit runs more often after a
// creation that got no response. It has at most one request in flight.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stop_token>
#include <string>

#include "runtime/guarded.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

class KeyAudit {
 public:
  static KeyAudit& of(SessionCore& session);  // starts it on first use
  explicit KeyAudit(SessionCore& session);

  // Call before the request that creates `key`. `vanished` fires on the timer thread. `names_owner` says that the value
  // is this_process_as_owner(); other keys are recognized by name after their release.
  void add(const std::string& key, std::stop_source vanished, bool names_owner);
  void created(const std::string& key, std::int64_t revision);  // 0: the key may be missing
  // `may_appear`: a request that creates the key got no response.
  void release(const std::string& key, bool may_appear);
  // Call before release(). Until the result is destroyed, the key is expected to exist, so deleting it logs nothing.
  std::shared_ptr<void> removing(const std::string& key);

 private:
  struct Entry {
    std::stop_source vanished;
    std::int64_t revision = 0;  // 0 until the creation is confirmed
  };
  using Handler = std::function<void(SessionCore&, Result<Reply>&)>;

  void schedule(SessionCore& session);
  void hurry(SessionCore& session);
  void send(SessionCore& session, Result<Request> request, Handler handler);
  void on_list(SessionCore& session, const Result<Reply>& reply);
  void check_next(SessionCore& session);
  void remove(SessionCore& session, const KeyValue& kv);

  std::string stem(const std::string& key) const;  // without "-N"; empty unless the key is named after the lease
  std::int64_t revision_of(const std::string& key);
  void report_vanished(const std::string& key, std::int64_t revision);
  bool is_being_removed(const std::string& key);
  bool was_released(const KeyValue& kv);

  const std::weak_ptr<SessionCore> session_;
  const std::string lease_suffix_;

  // Used only on the timer thread.
  std::set<std::string> unchecked_;
  Loop::TimerId timer_ = 0;                                             // zero during a round
  std::chrono::milliseconds pause_ = std::chrono::milliseconds::max();  // doubles with each round, up to the usual one
  std::chrono::milliseconds extra_pause_{0};
  bool refusal_logged_ = false;

  AnnotatedMutex mutex_;
  std::map<std::string, Entry> in_use_ CONCLAVE_GUARDED_BY(mutex_);
  std::multiset<std::string> removing_ CONCLAVE_GUARDED_BY(mutex_);
  std::deque<std::string> stems_ CONCLAVE_GUARDED_BY(mutex_);     // of keys without an owner value, oldest first
  std::deque<std::string> expected_ CONCLAVE_GUARDED_BY(mutex_);  // may appear; read if the keys cannot be listed
};

}  // namespace conclave::inline v1::internal
