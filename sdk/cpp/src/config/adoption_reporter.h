// Keeps an instance's adoption report in the cluster: under a lease, again after the lease is lost or the key is
// changed by others, and under a new ID if another instance takes the key.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/core.h"
#include "conclave/config.h"
#include "config/release_layout.h"
#include "runtime/guarded.h"
#include "session/session_opener.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

// Validates the options, fills in the default ID, and completes the prefix as publishers do.
Status prepare_adoption(std::string& prefix, AdoptionOptions& options);

class AdoptionReporter final : public SessionOwner, public std::enable_shared_from_this<AdoptionReporter> {
 public:
  enum class Standing : std::uint8_t {
    kUntried,
    kVisible,      // publishers see this instance
    kInterrupted,  // by an outage or a lost lease
    kRefused,      // by the server, for lack of permission
  };

  // `on_change` runs on the timer thread after standing() or id() changed, possibly while end() returns.
  AdoptionReporter(std::shared_ptr<Core> core, const std::string& prefix, std::string id, std::chrono::seconds ttl,
                   Loop::Work on_change);

  void set(std::optional<std::string> record);  // the encoded report; unset: remove it
  void end();                                   // removes the report in the background
  // Waits until the latest record is stored or an attempt has failed.
  void wait(TimePoint deadline, const std::stop_token& stop);

  Standing standing() const;
  std::string id() const;  // in a forked child, the ID given to the constructor

 private:
  static constexpr std::chrono::seconds kRefusedPauseMax{10};  // the server audits each refusal

  void advance();
  void advance_locked() CONCLAVE_REQUIRES(mutex_);
  bool needs_session() override;
  void on_session(std::shared_ptr<SessionCore> session) override;
  void on_grant_failed(const Error& error) override;
  void on_session_lost(LeaseId /*lease*/) override { advance(); }
  void write(const std::string& record) CONCLAVE_REQUIRES(mutex_);
  void on_written(LeaseId lease, const std::string& record, std::uint64_t epoch, const Result<Reply>& reply);
  void check_foreign_changes() CONCLAVE_REQUIRES(mutex_);
  void change_id() CONCLAVE_REQUIRES(mutex_);
  void note_failure(const Error& error) CONCLAVE_REQUIRES(mutex_);
  void pause(std::chrono::milliseconds delay) CONCLAVE_REQUIRES(mutex_);
  void resume();
  void drop_session(const std::string& why) CONCLAVE_REQUIRES(mutex_);
  void become(Standing standing) CONCLAVE_REQUIRES(mutex_);

  const std::shared_ptr<Core> core_;
  const releases::Keys keys_;
  const std::string name_;  // for the log
  const std::string given_id_;
  const Loop::Work on_change_;
  const std::shared_ptr<SessionOpener> opener_;

  mutable AnnotatedMutex mutex_;
  std::condition_variable_any progress_;
  std::string id_ CONCLAVE_GUARDED_BY(mutex_);
  Standing standing_ CONCLAVE_GUARDED_BY(mutex_) = Standing::kUntried;
  bool ended_ CONCLAVE_GUARDED_BY(mutex_) = false;
  bool busy_ CONCLAVE_GUARDED_BY(mutex_) = false;  // with a write or a pause
  bool warned_ CONCLAVE_GUARDED_BY(mutex_) = false;
  std::optional<std::string> wanted_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<std::string> stored_ CONCLAVE_GUARDED_BY(mutex_);
  Revision stored_at_ CONCLAVE_GUARDED_BY(mutex_){};  // zero until something is stored with this session
  std::shared_ptr<SessionCore> session_ CONCLAVE_GUARDED_BY(mutex_);
  LeaseId former_lease_ CONCLAVE_GUARDED_BY(mutex_){};
  std::optional<ScopedWatch> watch_ CONCLAVE_GUARDED_BY(mutex_);  // of the report's key
  Backoff backoff_ CONCLAVE_GUARDED_BY(mutex_);
  Backoff refused_backoff_ CONCLAVE_GUARDED_BY(mutex_){kRefusedPauseMax};
};

}  // namespace conclave::inline v1::internal
